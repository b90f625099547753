//! The classes of Java's exceptions, which appear in statuses and in the headers of dead letters.

pub(crate) const NULL_POINTER: &str = "java.lang.NullPointerException";
pub(crate) const SCHEMA_BUILDER: &str = "org.apache.kafka.connect.errors.SchemaBuilderException";
pub(crate) const SERIALIZATION: &str = "org.apache.kafka.common.errors.SerializationException";
