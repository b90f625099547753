//! The classes of Java's exceptions, which appear in statuses and in the headers of dead letters.

pub(crate) const CLASS_CAST: &str = "java.lang.ClassCastException";
pub(crate) const CONNECT: &str = "org.apache.kafka.connect.errors.ConnectException";
pub(crate) const ILLEGAL_ARGUMENT: &str = "java.lang.IllegalArgumentException";
pub(crate) const INDEX_OUT_OF_BOUNDS: &str = "java.lang.IndexOutOfBoundsException";
pub(crate) const NULL_POINTER: &str = "java.lang.NullPointerException";
pub(crate) const SCHEMA_BUILDER: &str = "org.apache.kafka.connect.errors.SchemaBuilderException";
pub(crate) const SERIALIZATION: &str = "org.apache.kafka.common.errors.SerializationException";
