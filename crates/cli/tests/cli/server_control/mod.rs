//! `klamm server stop|restart|status`, nodes in the background, and clusters of them.

pub(crate) mod clusters;
mod found;
mod health;
mod lost_markers;
mod restarting;
mod secured;
pub(crate) mod stage;
mod starting;
mod stopping;
mod takeover;
