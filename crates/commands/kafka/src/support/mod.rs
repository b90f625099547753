//! The options, input files and reports that several tools share.

pub mod feature_levels;
pub mod json_fields;
pub mod json_file;
pub mod metrics_table;
pub mod outcome;
pub mod producing;
pub mod random;
pub mod reset_options;
pub mod single_value;
pub mod throttle;
pub mod topic_pattern;
