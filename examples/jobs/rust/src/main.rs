//! Five workers of the job queue. Each takes one job at a time.

use std::env;
use std::time::Duration;

use klamm_client::share_consumer::Outcome;
use klamm_client::{Cluster, Result, ShareConsumer, ShareRecord};
use tokio::task::JoinSet;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<()> {
    let servers = env::var("BOOTSTRAP_SERVERS").unwrap_or_else(|_| "127.0.0.1:9092".to_owned());
    let cluster = Cluster::builder(&servers).connect().await?;
    let mut workers = JoinSet::new();
    for number in 1..=5 {
        let builder = ShareConsumer::builder(&cluster).group_id("jobs-workers").record_limit(1);
        workers.spawn(work(number, builder.subscribe(["jobs"])?));
    }
    // A worker ends only with an error.
    workers.join_next().await.expect("there are workers").expect("a worker has panicked")
}

async fn work(worker: u32, mut consumer: ShareConsumer) -> Result<()> {
    loop {
        for job in consumer.poll(Duration::MAX).await? {
            // The consumer renews the lock while the job runs.
            let name = String::from_utf8_lossy(job.value.as_deref().unwrap_or_default());
            let (outcome, result) = run(&name, &job).await;
            println!("rust-{worker}: job {name}, delivery {}: {result}", job.delivery_count());
            job.acknowledge(outcome);
        }
    }
}

async fn run(name: &str, job: &ShareRecord) -> (Outcome, &'static str) {
    let Some(number) = name.parse::<u64>().ok().filter(|number| number % 25 != 0) else {
        return (Outcome::Reject, "rejected");
    };
    tokio::time::sleep(Duration::from_millis(300)).await;
    if number % 7 == 0 && job.delivery_count() == 1 {
        return (Outcome::Release, "failed");
    }
    (Outcome::Accept, "done")
}
