//! Short runs of every simulation. They share one program, because each program links the node.

#![allow(clippy::unwrap_used, reason = "a failure here fails a test")]

mod applications;
mod cores;
mod power_outages;
mod simulation;
mod transaction_path;
