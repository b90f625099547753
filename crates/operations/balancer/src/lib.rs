//! Carries out the plans of the `balance` crate, with standard requests only.
//!
//! A command stores an [`Order`] in the balancer's topic, such as "drain broker 4". Every process
//! that runs an [`Executor`] joins a group, which elects one of them. The elected executor plans
//! the moves for the open orders, and starts a few [`Step`]s at a time. The [`automatic`] balancer
//! gives its orders in the same way.
//!
//! Invariants:
//! - An executor stores each step and each throttle before it changes the cluster, so a successor
//!   can finish or undo everything. A successor plans the remaining moves again.
//! - A reassignment that someone else has started is never changed or canceled.

#![forbid(unsafe_code)]

pub mod automatic;
mod executor;
mod handover;
mod ledger;
mod limits;
mod memory;
mod orders;
mod rates;
pub mod reassignment;
mod shared_store;
mod steps;
mod store;
mod survey;
#[cfg(test)]
mod testing;
mod throttle;
mod throttle_rate;

pub use executor::{Event, Executor};
pub use limits::Limits;
pub use orders::{Order, OrderKey, Orders, Task};
pub use protocol::topic_names::BALANCER as TOPIC;
pub use shared_store::SharedStore;
pub use steps::Step;
pub use store::{Outcome, PastStep, Progress, State, Store};
pub use survey::Survey;
pub use throttle::Throttles;
pub(crate) use throttle::{
    DIRECTORIES_RATE, FOLLOWER_RATE, FOLLOWER_REPLICAS, LEADER_RATE, LEADER_REPLICAS,
};

/// The group that elects the executor.
pub const GROUP: &str = "klamm-balancer";
