//! `klamm server stop|restart|status`, nodes in the background, and clusters of them.

mod clusters;
mod found;
mod health;
mod restarting;
mod stage;
mod starting;
mod stopping;
