//! The client of `main.py`: `load-groups BOOTSTRAP TOPIC COMMAND NUMBER...`. It prints its figures
//! as a JSON object.

#![forbid(unsafe_code)]

mod queue;

use std::io::{self, Write};

use anyhow::{Context, Result, bail};
use client::Cluster;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [bootstrap, topic, command, numbers @ ..] = &arguments[..] else {
        bail!("usage: load-groups BOOTSTRAP TOPIC COMMAND NUMBER...");
    };
    let numbers: Result<Vec<u32>, _> = numbers.iter().map(|it| it.parse()).collect();
    let cluster = Cluster::builder(bootstrap).connect().await?;
    let queue = queue::Queue { cluster: &cluster, topic };
    let figures = match (command.as_str(), &*numbers.context("read the numbers")?) {
        ("fill", &[count]) => queue.fill(count).await?,
        ("drain", &[count, workers, limit, job_ms]) => {
            queue.drain(count, workers, limit, job_ms).await?
        }
        ("latency", &[rate, seconds]) => queue.latency(rate, seconds).await?,
        _ => bail!("unknown command, or wrong number of arguments: {command}"),
    };
    let fields = figures.iter().map(|(name, value)| format!("\"{name}\": {value}"));
    Ok(writeln!(io::stdout(), "{{{}}}", Vec::from_iter(fields).join(", "))?)
}

type Figures = Vec<(&'static str, f64)>;
