//! The custom metadata of Aiven's plugin: a section of tagged fields in a segment's records.

use protocol::wire::{DecodeError, Reader, Writer};

/// The fields with their tags.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CustomField {
    /// The stored bytes of all three objects.
    RemoteSize = 0,
    ObjectPrefix = 1,
    /// The key without its prefix and suffix.
    ObjectKey = 2,
}

impl CustomField {
    const ALL: [(&str, Self); 3] = [
        ("REMOTE_SIZE", Self::RemoteSize),
        ("OBJECT_PREFIX", Self::ObjectPrefix),
        ("OBJECT_KEY", Self::ObjectKey),
    ];

    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|(known, _)| *known == name).map(|(_, field)| field)
    }
}

/// None without fields.
pub(super) fn encode(
    fields: &[CustomField],
    size: u64,
    prefix: &str,
    key: &str,
) -> Option<Vec<u8>> {
    let all = CustomField::ALL.into_iter().map(|(_, field)| field);
    let fields = Vec::from_iter(all.filter(|field| fields.contains(field)));
    let mut writer = Writer::new();
    writer.put_unsigned_varint(fields.len() as u32);
    for field in &fields {
        let mut value = Writer::new();
        match field {
            CustomField::RemoteSize => value.put_varlong(size as i64),
            CustomField::ObjectPrefix => value.put_str(Some(prefix), true).ok()?,
            CustomField::ObjectKey => value.put_str(Some(key), true).ok()?,
        }
        writer.put_unsigned_varint(*field as u32);
        writer.put_unsigned_varint(value.size() as u32);
        writer.put(value.buffer());
    }
    (!fields.is_empty()).then(|| writer.into_parts().0)
}

/// The prefix and the key, as far as they are given.
pub(super) fn decode(bytes: &[u8]) -> Result<(Option<&str>, Option<&str>), DecodeError> {
    let reader = &mut Reader::new(bytes);
    let (mut prefix, mut key) = (None, None);
    for _ in 0..reader.unsigned_varint()? {
        let (tag, size) = (reader.unsigned_varint()?, reader.unsigned_varint()?);
        let mut value = Reader::new(reader.take(size as usize)?);
        if tag == CustomField::ObjectPrefix as u32 {
            prefix = Some(value.str(true)?);
        } else if tag == CustomField::ObjectKey as u32 {
            key = Some(value.str(true)?);
        }
    }
    Ok((prefix, key))
}
