//! Streams applications, and the client that produces their input and checks their output.
//!
//! ```text
//! run APPLICATION KEY=VALUE...       runs an application; see README.md
//! create ADDRESS PARTITIONS          creates the input and output topics
//! produce ADDRESS KIND FIRST COUNT   produces records, numbered from FIRST
//! await ADDRESS                      waits until the application has committed all its input
//! sum ADDRESS                        prints the sum of the last result of each key
//! ```

#![forbid(unsafe_code)]
#![allow(clippy::print_stdout, reason = "the results are the output of this program")]

mod applications;
mod input;
mod output;

use anyhow::{Result, bail};
use client::Cluster;

const APPLICATION_ID: &str = "bench";
const INPUT: &str = "input";
const OUTPUT: &str = "output";
const STORE: &str = "store";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let arguments: Vec<&str> = arguments.iter().map(String::as_str).collect();
    let (command, address, rest) = match &arguments[..] {
        ["run", name, properties @ ..] => return applications::run(name, properties).await,
        [command, address, rest @ ..] => (*command, *address, rest),
        _ => bail!("read arguments: a command and an address are required"),
    };
    let cluster = &Cluster::builder(address).connect().await?;
    match (command, rest) {
        ("create", [partitions]) => input::create(cluster, partitions.parse()?).await?,
        ("produce", [kind, first, count]) => {
            let first: u64 = first.parse()?;
            input::produce(cluster, kind, first..first + count.parse::<u64>()?).await?;
        }
        ("await", []) => output::await_commits(cluster).await?,
        ("sum", []) => println!("{}", output::sum(cluster).await?),
        _ => bail!("read arguments: `{}` is not a command", arguments.join(" ")),
    }
    Ok(())
}
