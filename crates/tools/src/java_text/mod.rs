//! Dates and numbers as text, as Java prints and reads them.

pub use java::calendar;
pub use protocol::java_number as numbers;
