//! Tests of the decisions and the formats.
