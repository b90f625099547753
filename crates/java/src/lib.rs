//! Behaviour of Java's library that shows in Kafka's output: dates, patterns, the order of hash maps.

#![forbid(unsafe_code)]
