//! Runs connectors in child processes: Rust plugins with drivers, and Java plugins in a JVM.

#![forbid(unsafe_code)]
