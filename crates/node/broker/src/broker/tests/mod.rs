//! Tests of `coordination` that need the listener of a broker.

mod markers;
mod transactions;
mod verification;
