//! Three schema registries on the simulated cluster, with concurrent clients.
//!
//! ```text
//! seed ─> registrations and deletions while registries are killed or cut off, and brokers have
//!         faults ─> all faults end ─> the topic and a restarted registry are checked
//! ```
//!
//! Invariants:
//! - `one_meaning`: no id has two schemas and no version two ids, in responses or in the topic.
//! - `no_loss`: every registry serves each acknowledged schema, unless it was deleted on request.

use super::testbed::{Testbed, run_testbed};
use crate::clients::{ClientParts, library};
use crate::cluster::faults::Faults;
use crate::cluster::machines::LiveTransport;
use crate::cluster::{logging, recovery};
use crate::random::{between, happens};
use net::http::{Client, ClientOptions, with_body};
use schema_registry::{Defaults, Environment, RegistryConfig, RegistryServer};
use serde_json::{Value, json};
use std::cell::RefCell;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::fmt;
use std::net::{IpAddr, Ipv4Addr};
use std::ops::AddAssign;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use streams::BoxError;
use tokio::time::{sleep, timeout};

const NUMBERS: [u8; 3] = [1, 2, 3];
const SECOND: Duration = Duration::from_secs(1);

// Name, printed form, and the least count in a hundred runs.
counters! {
    /// Registrations that were acknowledged.
    registered "registered" 10_000,
    /// Requests that have failed.
    failed "failed" 100,
    /// Claims of the topic by a writer.
    claims "claims" 200,
}

struct Run {
    parts: ClientParts,
    http: Client,
    /// The schema of each id, and the id of each version that is never deleted.
    meanings: RefCell<BTreeMap<String, Value>>,
    /// The ids that must stay readable.
    kept: RefCell<Vec<i64>>,
    counters: RefCell<Counters>,
}

/// One process of a registry. Dropping it is a kill.
struct Instance {
    _server: RegistryServer,
    is_dead: Arc<AtomicBool>,
}

/// Runs a seed with this number of faults for each registry, and half as many for the brokers.
pub fn run_registry(seed: u64, steps: u32) -> crate::Outcome<Counters> {
    let mut counters = Counters::default();
    let outcome = run_testbed(seed, async |mut testbed| {
        let parts = testbed.cluster.parts.clone();
        let transport = Arc::new(parts.network.node("users", address(0)));
        let http = Client::new(transport, ClientOptions::new(SECOND, usize::MAX));
        let run = Run {
            parts,
            http,
            meanings: RefCell::default(),
            kept: RefCell::default(),
            counters: RefCell::default(),
        };
        let ended = run.run(&mut testbed, steps).await;
        counters = run.counters.take();
        ended
    });
    crate::Outcome { hash: outcome.hash, counters, violation: outcome.violation }
}

impl Run {
    async fn run(&self, testbed: &mut Testbed<'_>, steps: u32) -> Result<(), BoxError> {
        let (cluster, random) = (&mut *testbed.cluster, self.parts.random("faults"));
        let of_brokers = async {
            sleep(10 * SECOND).await;
            Faults::new(cluster.layout, &random, &cluster.parts)
                .run(&mut cluster.machines, steps / 2)
                .await;
            Ok(recovery::wait(&cluster.parts, &mut cluster.machines).await?)
        };
        let [first, second, third] = NUMBERS.map(|number| self.inject(number, steps));
        let [a, b, c, d] = ["a", "b", "c", "d"].map(|name| self.work(name));
        let _instances = tokio::select! {
            biased;
            Err(error) = async { tokio::try_join!(a, b, c, d) } => return Err(error),
            ended = async { tokio::try_join!(first, second, third, of_brokers) } => ended?,
        };
        sleep(30 * SECOND).await;
        for record in Testbed::read(&mut testbed.consumer(&["_schemas"], 1)?).await? {
            let value: Value =
                serde_json::from_slice(&record.value.unwrap_or_default()).unwrap_or_default();
            self.counters.borrow_mut().claims += u64::from(value["nonce"].is_string());
            self.observe(&value)?;
        }
        let (_fresh, kept) = (self.start(4).await?, self.kept.take());
        for number in NUMBERS.into_iter().chain([4]) {
            for id in &kept {
                self.read(number, *id).await?.ok_or("a registry has not recovered")?;
            }
            let registered =
                self.send(number, "POST /subjects/last/versions", &schema(number.into())).await;
            registered.filter(|it| it["id"].is_number()).ok_or("a registry accepts no change")?;
        }
        Ok(())
    }

    /// Runs one registry through its faults. An isolated one is like a paused process: what it has
    /// sent arrives later.
    async fn inject(&self, number: u8, steps: u32) -> Result<Instance, BoxError> {
        let (random, network) =
            (self.parts.random(&format!("registry {number}")), &self.parts.network);
        let mut instance = self.start(number).await?;
        for _ in 0..steps {
            sleep(Duration::from_millis(between(&random, 2_000, 15_000))).await;
            let duration = Duration::from_millis(between(&random, 0, 15_000));
            if happens(&random, 40) {
                instance.is_dead.store(true, Ordering::Relaxed);
                network.crash(address(number));
                drop(instance);
                sleep(duration).await;
                instance = self.start(number).await?;
            } else {
                self.parts
                    .brokers
                    .values()
                    .for_each(|broker| network.hold(address(number), *broker));
                sleep(duration).await;
                self.parts
                    .brokers
                    .values()
                    .for_each(|broker| network.release(address(number), *broker));
            }
        }
        Ok(instance)
    }

    async fn start(&self, number: u8) -> Result<Instance, BoxError> {
        let (name, parts, is_dead) =
            (format!("registry-{number}"), self.parts.clone(), Arc::default());
        let transport = parts.network.node(&name, address(number));
        let transport = Arc::new(LiveTransport { transport, is_dead: Arc::clone(&is_dead) });
        let properties = [
            ("listeners", format!("http://{}:8081", address(number))),
            ("kafkastore.bootstrap.servers", library::servers(&parts)),
            ("kafkastore.request.timeout.ms", "5000".to_owned()),
            ("kafkastore.init.timeout.ms", "600000".to_owned()),
            ("schema.compatibility.level", "none".to_owned()),
        ];
        let config = RegistryConfig::new(properties.into_iter().collect(), Defaults::Confluent)?;
        let seed = parts.random(&format!("{name} {}", parts.wall_ms())).number();
        let builder = client::Cluster::builder(&library::servers(&parts))
            .properties(config.client_properties());
        let cluster =
            builder.environment(transport.clone(), move || parts.wall_ms(), seed).build()?;
        let java_options = security::java_options::JavaOptions::default();
        let environment = Environment { transport, cluster, java_options, uses_threads: false };
        Ok(Instance { _server: RegistryServer::start(&config, environment).await?, is_dead })
    }

    async fn work(&self, name: &str) -> Result<Infallible, BoxError> {
        let random = self.parts.random(&format!("user {name}"));
        let any_registry = || NUMBERS[random.below(NUMBERS.len())];
        loop {
            sleep(Duration::from_millis(between(&random, 0, 400))).await;
            let is_temporary = happens(&random, 20);
            let subject = if is_temporary {
                format!("temporary-{name}")
            } else {
                format!("s{}", random.below(5))
            };
            let line = format!("POST /subjects/{subject}/versions");
            let registered = self
                .send(any_registry(), &line, &schema(random.below(2_000)))
                .await
                .unwrap_or_default();
            let Some(id) = registered["id"].as_i64() else {
                self.counters.borrow_mut().failed += 1;
                continue;
            };
            self.parts.record("registry", &format!("{name} has id {id} for {subject}"));
            self.counters.borrow_mut().registered += 1;
            self.observe(&registered)?;
            if is_temporary {
                for query in ["", "?permanent=true"] {
                    self.send(
                        any_registry(),
                        &format!("DELETE /subjects/{subject}{query}"),
                        &Value::Null,
                    )
                    .await;
                }
            } else {
                self.kept.borrow_mut().push(id);
                self.read(any_registry(), id).await?;
            }
        }
    }

    /// None if the registry is unavailable.
    async fn read(&self, number: u8, id: i64) -> Result<Option<()>, BoxError> {
        match self.send(number, &format!("GET /schemas/ids/{id}"), &Value::Null).await {
            Some(found) if found["error_code"] == 40403 => {
                Err(self.violate("no_loss", format!("registry {number} lacks id {id}")))
            }
            Some(found) if found["schema"].is_string() => {
                self.observe(&json!({"id": id, "schema": found["schema"]})).map(Some)
            }
            _ => Ok(None),
        }
    }

    /// Takes a version from a response or a record.
    fn observe(&self, version: &Value) -> Result<(), BoxError> {
        let (id, subject) = (&version["id"], version["subject"].as_str().unwrap_or_default());
        let of_id = version["schema"].is_string().then(|| (format!("id {id}"), &version["schema"]));
        let of_version = subject
            .starts_with('s')
            .then(|| (format!("version {} of {subject}", version["version"]), id));
        for (name, meaning) in of_id.into_iter().chain(of_version) {
            let earlier = self.meanings.borrow_mut().insert(name.clone(), meaning.clone());
            if let Some(earlier) = earlier.filter(|earlier| earlier != meaning) {
                return Err(
                    self.violate("one_meaning", format!("{name} was {earlier}, and is {meaning}"))
                );
            }
        }
        Ok(())
    }

    async fn send(&self, number: u8, line: &str, body: &Value) -> Option<Value> {
        let (method, path) = line.split_once(' ')?;
        let head = hyper::Request::builder()
            .method(method)
            .uri(format!("http://{}:8081{path}", address(number)));
        let response =
            timeout(20 * SECOND, self.http.send(with_body(head, body.to_string()).ok()?)).await;
        serde_json::from_slice(response.ok()?.ok()?.body()).ok()
    }

    fn violate(&self, invariant: &'static str, message: String) -> BoxError {
        self.parts.checker.lock().violate(invariant, logging::SUBJECT, &message);
        message.into()
    }
}

fn address(number: u8) -> IpAddr {
    Ipv4Addr::new(10, 0, 2, 10 + number).into()
}

fn schema(size: usize) -> Value {
    json!({"schema": json!({"type": "fixed", "name": "F", "size": size}).to_string()})
}
