//! The text form of values in headers, as Kafka's `Values` class writes and infers it.

mod inferred;
mod parse;
mod tokens;
mod write;

use std::sync::LazyLock;

use java::DateFormat;
pub(crate) use parse::{parse, parse_exactly};
pub(crate) use write::to_text;

static DATE: LazyLock<DateFormat> = LazyLock::new(|| compile("yyyy-MM-dd"));
static TIME: LazyLock<DateFormat> = LazyLock::new(|| compile("HH:mm:ss.SSS'Z'"));
static TIMESTAMP: LazyLock<DateFormat> = LazyLock::new(|| compile("yyyy-MM-dd'T'HH:mm:ss.SSS'Z'"));

fn compile(pattern: &str) -> DateFormat {
    DateFormat::new(pattern).expect("the pattern is valid")
}
