//! The group coordinator seen from outside: transcripts of requests and a simulation of clients.

mod acks;
mod added_partitions;
mod consumer;
mod deletion;
mod harness;
mod history;
mod idle_groups;
mod large;
mod listing;
mod loading;
mod modern;
mod offsets;
mod rebalance;
mod share;
mod simulation;
mod static_members;
mod streams;
mod transactions;
