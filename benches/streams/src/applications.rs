//! The applications that are measured. `java/Applications.java` has the same topologies.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use klamm_streams::{Bytes, Config, Streams, TimeWindows};
use tokio::task::spawn_blocking;

use crate::{APPLICATION_ID, INPUT, OUTPUT, STORE};

/// Runs until standard input ends.
pub(crate) async fn run(name: &str, properties: &[&str]) -> Result<()> {
    let properties: Option<BTreeMap<_, _>> =
        properties.iter().map(|property| property.split_once('=')).collect();
    let properties = properties.context("read properties: expected KEY=VALUE")?;
    let config = properties.iter().fold(Config::new(""), |it, (key, value)| it.set(*key, value));
    let instance = topology(name)?.start(config).await?;
    instance.wait_until_running().await?;
    println!("RUNNING");
    tokio::select! {
        biased;
        stopped = instance.stopped() => return Ok(stopped?),
        read = spawn_blocking(|| std::io::stdin().read_line(&mut String::new())) => read??,
    };
    Ok(instance.close().await?)
}

fn topology(name: &str) -> Result<Streams> {
    let app = Streams::new(APPLICATION_ID);
    let stream = |topic| app.stream::<String, Vec<u8>>(topic);
    match name {
        "words" => app
            .stream::<Bytes, String>(INPUT)
            .flat_map_values(|line| line.split(' ').map(str::to_owned).collect::<Vec<_>>())
            .group_by(|_, word| word.clone())
            .count(STORE)
            .to_stream()
            .to(OUTPUT),
        "windows" => stream(INPUT)
            .group_by_key()
            .windowed_by(TimeWindows::tumbling(Duration::from_secs(60)))
            .count(STORE)
            .to_stream()
            .to(OUTPUT),
        "latest" => {
            stream(INPUT).group_by_key().reduce(|_, new| new.clone(), STORE).to_stream().to(OUTPUT);
        }
        _ => bail!("find application: `{name}` is unknown"),
    }
    Ok(app)
}
