//! Challenges for users that do not exist, which look like those of existing users.
//!
//! Invariants:
//! - A challenge depends only on the key, the mechanism, the name, and the set of shapes in use.
//! - The key is not derived from a credential: a salt would then let anyone test passwords offline.

use std::collections::BTreeSet;

use protocol::Uuid;

use super::{ITERATIONS, ScramCredential, ScramMechanism};
use crate::Secret;

/// The shape that `klamm configs` creates by default.
const DEFAULT_SHAPE: Shape =
    Shape { iterations: *ITERATIONS.start() as i32, salt: SaltFormat::Bytes(16) };
/// Java's salt has 130 bits.
const JAVA_SALT_BYTES: usize = 17;

/// The inputs for the challenges of unknown users.
#[derive(Debug, Default)]
pub struct Decoys {
    key: Secret<Vec<u8>>,
    shapes: BTreeSet<(ScramMechanism, Shape)>,
}

/// The properties of a challenge that are not random.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Shape {
    iterations: i32,
    salt: SaltFormat,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SaltFormat {
    /// A random number in base 36, from Kafka's tools.
    Java,
    /// A random UUID, from `klamm storage format`.
    Uuid,
    Bytes(usize),
}

impl Decoys {
    /// The key must be the same on all nodes, and unknown to clients that have not logged in.
    pub fn new(key: Secret<Vec<u8>>) -> Self {
        Self { key, shapes: BTreeSet::new() }
    }

    /// Makes a share of the challenges look like that of an existing credential.
    pub fn imitate(&mut self, mechanism: ScramMechanism, salt: &[u8], iterations: i32) {
        self.shapes.insert((mechanism, Shape { iterations, salt: SaltFormat::of(salt) }));
    }

    /// The credential for an unknown user. Its keys match no password.
    pub fn credential(&self, mechanism: ScramMechanism, user: &str) -> ScramCredential {
        let block = |shape: Shape, index: usize| {
            let input = format!("{index},{},{},{user}", shape.iterations, shape.salt.code());
            mechanism.hmac(self.key.reveal(), input.as_bytes())
        };
        // Rendezvous hashing: a new shape changes only the challenges that take this shape.
        let shapes = self.shapes.iter().filter(|(of, _)| *of == mechanism).map(|(_, shape)| *shape);
        let shape = shapes.max_by_key(|shape| block(*shape, 0)).unwrap_or(DEFAULT_SHAPE);
        let random = (1..).flat_map(|index| block(shape, index));
        let no_key: Secret<Vec<u8>> = Secret::new(vec![0_u8; mechanism.output_size()]);
        ScramCredential {
            salt: Secret::new(shape.salt.generate(random)),
            stored_key: no_key.clone(),
            server_key: no_key,
            iterations: shape.iterations,
        }
    }
}

impl SaltFormat {
    fn of(salt: &[u8]) -> Self {
        let is_digit = |byte: &u8| byte.is_ascii_digit() || byte.is_ascii_lowercase();
        match <[u8; 16]>::try_from(salt) {
            Ok(bytes) if *Uuid::from_random_bytes(bytes).as_bytes() == bytes => Self::Uuid,
            _ if (20..=26).contains(&salt.len()) && salt.iter().all(is_digit) => Self::Java,
            _ => Self::Bytes(salt.len()),
        }
    }

    /// An input of the hash, so it must be the same in every release.
    fn code(self) -> String {
        match self {
            Self::Java => "java".to_owned(),
            Self::Uuid => "uuid".to_owned(),
            Self::Bytes(size) => size.to_string(),
        }
    }

    fn generate(self, mut random: impl Iterator<Item = u8>) -> Vec<u8> {
        match self {
            Self::Java => {
                let mut number: Vec<u8> = random.take(JAVA_SALT_BYTES).collect();
                number[0] &= 0b11;
                base_36(number)
            }
            Self::Uuid => {
                let bytes = std::array::from_fn(|_| random.next().unwrap_or_default());
                Uuid::from_random_bytes(bytes).as_bytes().to_vec()
            }
            Self::Bytes(size) => random.take(size).collect(),
        }
    }
}

/// The digits of a big-endian number.
fn base_36(mut number: Vec<u8>) -> Vec<u8> {
    let mut digits = Vec::new();
    while number.iter().any(|byte| *byte != 0) {
        let mut remainder = 0_usize;
        for byte in &mut number {
            let value = remainder * 256 + usize::from(*byte);
            *byte = (value / 36) as u8;
            remainder = value % 36;
        }
        digits.push(b"0123456789abcdefghijklmnopqrstuvwxyz"[remainder]);
    }
    digits.reverse();
    digits
}

#[cfg(test)]
mod tests {
    use super::*;

    const SHA_256: ScramMechanism = ScramMechanism::Sha256;

    /// The salts and iteration counts of 50 unknown users, given those of the existing users.
    fn challenges(key: &str, existing: &[(&[u8], i32)]) -> Vec<(Vec<u8>, i32)> {
        let mut decoys = Decoys::new(Secret::new(key));
        decoys.imitate(ScramMechanism::Sha512, b"of another mechanism", 5000);
        for (salt, iterations) in existing {
            decoys.imitate(SHA_256, salt, *iterations);
        }
        let credentials = (0..50).map(|index| decoys.credential(SHA_256, &format!("u{index}")));
        credentials.map(|it| (it.salt.reveal().clone(), it.iterations)).collect()
    }

    #[test]
    fn a_salt_depends_on_the_key_and_the_name() {
        let salts = [challenges("a", &[]), challenges("a", &[]), challenges("b", &[])].concat();
        assert_eq!(BTreeSet::from_iter(salts).len(), 100);
    }

    #[test]
    fn challenges_have_the_shapes_of_the_existing_credentials() {
        let uuid = Uuid::from_random_bytes([0; 16]);
        let existing: [(&[u8], i32); 3] =
            [(b"1bx7m0c3kq9zr5t2w8yd4hj6fn", 8192), (uuid.as_bytes(), 4096), (&[0; 100], 4096)];
        let challenges = challenges("key", &existing);
        let shapes = challenges.iter().map(|(salt, count)| (SaltFormat::of(salt), *count));
        let expected =
            [(SaltFormat::Java, 8192), (SaltFormat::Uuid, 4096), (SaltFormat::Bytes(100), 4096)];
        assert_eq!(BTreeSet::from_iter(shapes), BTreeSet::from(expected));
    }

    #[test]
    fn a_new_credential_changes_only_the_challenges_that_take_its_shape() {
        let before = challenges("key", &[(b"salt", 4096)]);
        let after = challenges("key", &[(b"more", 4096), (b"more", 8192)]);
        assert!(before.iter().zip(&after).all(|(old, new)| old == new || new.1 == 8192));
        assert!(after.iter().any(|(_, iterations)| *iterations == 4096));
    }

    #[test]
    fn numbers_are_written_as_in_java() {
        assert_eq!(base_36(u64::MAX.to_be_bytes().to_vec()), b"3w5e11264sgsf");
    }
}
