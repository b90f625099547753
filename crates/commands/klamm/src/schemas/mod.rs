//! The `klamm schemas` commands, which use any schema registry through its REST API.

pub mod administration;
pub mod evolution;
pub mod reading;
mod session;
pub mod transfer;
