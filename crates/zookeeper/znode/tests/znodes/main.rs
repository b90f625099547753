//! The core as clients see it: packets in and packets out, with a log in memory.

#![cfg(test)]

mod acls;
mod fixture;
mod large_records;
mod leases;
mod lifetimes;
mod ordering;
mod packets;
mod passwords;
mod quotas;
mod sessions;
mod stored;
mod watches;
mod writes;
