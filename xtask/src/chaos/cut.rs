//! The way between two brokers is cut: the follower fetches nothing, but the controller still hears
//! from it. The leader has to go on without it.
//!
//! The follower reaches the leader by the advertised address of its listener for brokers, which is
//! that of a proxy.

use std::path::Path;
use std::time::{Duration, Instant};

use anyhow::Result;

use super::checker::Violation;
use super::clients::ClientListener;
use super::cluster::Cluster;
use super::options::Options;
use super::proxy::Proxy;
use super::run::{Run, WITHIN, properties};

const LEADER: u16 = 1;
const FOLLOWER: u16 = 2;
/// Time for which acknowledgements may be held up while `replica.lag.time.max.ms` is not set.
const HELD_UP_MAX: Duration = Duration::from_secs(10);
/// For clients to try again, and for a busy machine.
const TOLERANCE: Duration = Duration::from_secs(2);

/// Cuts the way once, and returns the promises that were broken.
///
/// # Errors
/// When the run does not begin, or its end cannot be checked.
pub(super) fn run(
    root: &Path,
    program: &Path,
    folder: &Path,
    options: &Options,
) -> Result<Vec<Violation>> {
    let replicas = vec![LEADER, FOLLOWER];
    let cluster = Cluster::new(program, folder, FOLLOWER)?;
    let proxy = Proxy::start(cluster.second_address(LEADER))?;
    cluster.start(|node| properties(node, replicas.len()) + &listeners(&cluster, node, &proxy))?;
    let listener = ClientListener::plaintext(&cluster);
    let run = Run::start(root, folder, cluster, &listener, &[replicas], options)?;
    run.watch.wait_for_replicas(run.replicas as u64, WITHIN)?;

    let begin = Instant::now();
    proxy.cut();
    let mark = run.journal.mark();
    let mut violations = Vec::new();
    let acknowledged = run.journal.wait_for_acknowledgements(&mark, WITHIN);
    let took = begin.elapsed();
    println!("the way is cut: acknowledgements after {:.1} s", took.as_secs_f64());
    if acknowledged.is_err() || took > HELD_UP_MAX + TOLERANCE {
        let case = format!("none for {:.1} s", took.as_secs_f64());
        violations.push(Violation::new("a leader goes on without a follower", case));
    }
    proxy.mend();
    if let Err(error) = run.watch.wait_for_replicas(run.replicas as u64, WITHIN) {
        violations.push(Violation::new("the cluster heals", format!("{error:#}")));
    }
    violations.extend(run.finish()?);
    Ok(violations)
}

/// A listener for brokers beside that for clients. The leader's is advertised at the proxy.
fn listeners(cluster: &Cluster, node: u16, proxy: &Proxy) -> String {
    let (clients, brokers) = (cluster.address(node), cluster.second_address(node));
    let advertised = if node == LEADER { proxy.address() } else { brokers };
    let controller = cluster.controller_address(node);
    let controller = controller.map(|it| format!(",CONTROLLER://{it}")).unwrap_or_default();
    format!(
        "listeners=PLAINTEXT://{clients},BROKERS://{brokers}{controller}
advertised.listeners=PLAINTEXT://{clients},BROKERS://{advertised}
inter.broker.listener.name=BROKERS
listener.security.protocol.map=PLAINTEXT:PLAINTEXT,BROKERS:PLAINTEXT,CONTROLLER:PLAINTEXT
"
    )
}
