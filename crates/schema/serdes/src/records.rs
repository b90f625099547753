//! The keys and values of the records of `klamm-client`.

use client::{ConsumerRecord, Header, Record};

use crate::error::Result;
use crate::part::Part;
use crate::registry::Registry;
use crate::types::{Decode, Encode};

/// A record that was consumed, or that will be produced.
pub trait RecordParts {
    /// The bytes of a part, unless it is null, and all headers.
    fn part(&self, part: Part) -> (Option<&[u8]>, &[Header]);

    /// The record's topic; see [`Registry::open_in`].
    fn topic(&self) -> Option<&str> {
        None
    }
}

impl RecordParts for Record {
    fn part(&self, part: Part) -> (Option<&[u8]>, &[Header]) {
        (part.choose(&self.key, &self.value).as_deref(), &self.headers)
    }

    fn topic(&self) -> Option<&str> {
        Some(&self.topic)
    }
}

impl RecordParts for ConsumerRecord {
    fn part(&self, part: Part) -> (Option<&[u8]>, &[Header]) {
        (part.choose(&self.key, &self.value).as_deref(), &self.headers)
    }

    fn topic(&self) -> Option<&str> {
        Some(&self.topic)
    }
}

impl Registry {
    /// Sets the key or the value of a record, and the header with its id if that is configured.
    ///
    /// # Errors
    /// When the value does not match its schema, or the registry does not provide an id.
    pub async fn write(&self, record: &mut Record, part: Part, value: &impl Encode) -> Result<()> {
        let mut bytes = Vec::new();
        let encode = || self.encode((&record.topic, part), value, true, &mut bytes);
        let id = self.resolving(encode).await?;
        part.set_id_in(&mut record.headers, id);
        *if part == Part::Key { &mut record.key } else { &mut record.value } = Some(bytes.into());
        Ok(())
    }

    /// Decodes the key or the value of a record; none if it is null.
    ///
    /// # Errors
    /// When it is not a value of this type, or the registry does not provide its schema.
    pub async fn read<T: Decode>(
        &self,
        record: &impl RecordParts,
        part: Part,
    ) -> Result<Option<T>> {
        let (Some(bytes), headers) = record.part(part) else { return Ok(None) };
        let (topic, header) = (record.topic(), part.id_in(headers));
        let open = || match topic {
            Some(topic) => self.open_in((topic, part), bytes, header),
            None => self.open(bytes, header),
        };
        T::read(&self.resolving(open).await?).map(Some)
    }
}
