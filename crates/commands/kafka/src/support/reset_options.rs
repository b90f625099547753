//! The options with which the group tools and `streams-application-reset` choose new offsets.

use terminal::arguments::OptionSpec;

pub const BY_DURATION: OptionSpec = OptionSpec::optional(
    "by-duration",
    "DURATION",
    "Reset offsets to this long ago, such as P1DT2H3M4S.",
);
pub const FROM_FILE: OptionSpec =
    OptionSpec::optional("from-file", "FILE", "Reset offsets to those in a CSV file.");
pub const SHIFT_BY: OptionSpec = OptionSpec::optional(
    "shift-by",
    "COUNT",
    "Shift offsets by this number, which may be negative.",
);
pub const TO_DATETIME: OptionSpec = OptionSpec::optional(
    "to-datetime",
    "DATETIME",
    "Reset offsets to this time, such as 2026-11-20T18:30:00.000.",
);
pub const TO_EARLIEST: OptionSpec =
    OptionSpec::flag("to-earliest", "Reset offsets to the earliest offset.");
pub const TO_LATEST: OptionSpec =
    OptionSpec::flag("to-latest", "Reset offsets to the latest offset.");
pub const TO_OFFSET: OptionSpec =
    OptionSpec::optional("to-offset", "OFFSET", "Reset offsets to this offset.");
