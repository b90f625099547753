//! The Rust programs of the Streams scenarios. They are subcommands of one program, so that
//! `cargo test` compiles the library's generic code and links it only once.

#[path = "../streams-mixed/purchases.rs"]
mod purchases;
#[path = "../streams-smoke/client.rs"]
mod smoke_client;
#[path = "../streams-bad-input/tally.rs"]
mod tally;
#[path = "../streams-random/checker.rs"]
mod topologies;

#[path = "../../../crates/streams/tests/streams"]
mod shared {
    pub(crate) mod java;
}

use klamm_streams::BoxError;

fn main() -> Result<(), BoxError> {
    let mut arguments = std::env::args().skip(1);
    match arguments.next().unwrap_or_default().as_str() {
        "purchases" => purchases::run(arguments),
        "smoke-client" => smoke_client::run(&arguments.next().unwrap_or_default()),
        "tally" => tally::run(&Vec::from_iter(arguments)),
        "topologies" => Ok(topologies::run()?),
        _ => Err("usage: checker purchases|smoke-client|tally|topologies [ARGUMENT]...".into()),
    }
}
