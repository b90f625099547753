//! Imports and exports of whole ensembles, on simulated disks and in virtual time.
//!
//! Each transaction of a server's files creates a session, so their number shows whose were used.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use net::transport::Address;
use net::transport::memory::{MemoryFaults, MemoryNetwork};
use protocol::ids::LeaderEpoch;
use storage::directories::create_directory;
use storage::disk::simulated::{HaltingDisk, SimulatedDisk};
use storage::disk::{Disk, replace_whole};
use tokio::runtime::Handle;
use tokio::task::JoinSet;
use znode::State;
use znode::apache::{Checksum, Export};
use znode::wire::{Jute, OpCode, SessionId, StatPersisted, TxnHeader, Zxid};
use zookeeper::{Config, Environment, Member, ZooKeeper, export};

struct Ensemble {
    disks: Vec<Arc<SimulatedDisk>>,
    seed: u64,
    /// The number of disk operations after which a server hangs.
    operations_max: Vec<u64>,
    /// A host that drops all packets.
    silent: Option<u8>,
}

impl Ensemble {
    /// Each server has so many transactions of epoch 1, or no files for 0.
    async fn new(seed: u64, counts: &[i64]) -> Self {
        let disks = counts.iter().map(|_| Arc::new(SimulatedDisk::new(seed))).collect();
        let ensemble =
            Self { disks, seed, operations_max: vec![u64::MAX; counts.len()], silent: None };
        let empty = Export::new(State::default(), LeaderEpoch(0), LeaderEpoch(0)).unwrap();
        let snapshot = Vec::from_iter(empty.snapshot(true).flatten());
        for (id, count) in counts.iter().enumerate().filter(|(_, count)| **count > 0) {
            ensemble.write(id, "snapshot.0", &snapshot).await;
            ensemble.write_log(id, 1, *count).await;
        }
        ensemble
    }

    /// Runs these servers until they are idle, and cuts their power. Returns their errors.
    async fn run(&mut self, ids: &[usize]) -> String {
        let delay_min = Duration::from_millis(1);
        let faults = MemoryFaults {
            delay_min,
            delay_max: 9 * delay_min,
            resets_per_million_writes: 0,
            window_bytes: 1 << 20,
        };
        let (network, mut tasks) = (MemoryNetwork::new(self.seed, faults), JoinSet::new());
        for &id in ids {
            self.seed += 1000;
            if let Some(silent) = self.silent {
                network.node(&format!("zk{silent}"), [10, 0, 1, silent].into());
                network.hold([10, 0, 1, id as u8].into(), [10, 0, 1, silent].into());
            }
            let environment = Environment {
                transport: Arc::new(network.node(&format!("zk{id}"), [10, 0, 1, id as u8].into())),
                disk: Arc::new(HaltingDisk::new(&self.disks[id], self.operations_max[id])),
                clock: crate::runner::clock(),
                seed: self.seed,
                password_secret: security::Secret::new("simulated"),
                background: Handle::current(),
            };
            let bound = ZooKeeper::bind(self.config(id), environment);
            tasks.spawn(async { bound.await?.run(std::future::pending::<()>()).await });
        }
        crate::runner::pass(10_000).await;
        let ended = std::iter::from_fn(|| tasks.try_join_next());
        let errors = ended.map(|it| it.unwrap().unwrap_err().to_string()).collect();
        tasks.shutdown().await;
        self.disks.iter().for_each(|disk| disk.crash());
        errors
    }

    /// Runs these servers, and compares the sessions in their exports; `None` if that fails.
    async fn check(&mut self, ids: &[usize], expected: Option<usize>) {
        assert_eq!(self.run(ids).await, "", "seed {}", self.seed);
        for &id in ids {
            let target = format!("/export-{}", self.seed);
            let exported = export(&*self.disks[id], &self.config(id), Path::new(&target)).await;
            let count = exported.as_ref().map(|it| it.session_count).ok();
            assert_eq!(count, expected, "server {id}, seed {}: {exported:?}", self.seed);
        }
    }

    fn config(&self, id: usize) -> Config {
        let at = |id, port| Address::new(format!("zk{id}"), port);
        let member = |id| (id as i32, Member { quorum: at(id, 2888), election: at(id, 3888) });
        let members = (0..self.disks.len()).map(member).collect();
        Config { server_id: id as i32, members, ..Config::new(at(id, 2181), "/data".into()) }
    }

    /// Writes a snapshot of Apache ZooKeeper in which `/zookeeper/config` lists so many voters.
    async fn write_voters(&self, id: usize, count: usize) {
        let lines = (0..count).map(|id| format!("server.{id}=zk{id}:2888:3888:participant\n"));
        // The header, no sessions and no ACLs.
        let mut out = [b"ZKSN\0\0\0\x02", &[0xff; 8], &[0; 8]].map(|it| &it[..]).concat();
        "/zookeeper/config".to_owned().encode(&mut out);
        String::from_iter(lines).encode(&mut out);
        (-1_i64).encode(&mut out);
        StatPersisted::default().encode(&mut out);
        "/".to_owned().encode(&mut out);
        i64::from(Checksum::EMPTY.with(&out).0).encode(&mut out);
        "/".to_owned().encode(&mut out);
        self.write(id, "snapshot.0", &out).await;
    }

    async fn write_log(&self, id: usize, epoch: i64, count: i64) {
        let (mut log, first) = (b"ZKLG\0\0\0\x02\0\0\0\0\0\0\0\0".to_vec(), epoch << 32 | 1);
        for zxid in (first..first + count).map(Zxid) {
            let (session, opcode) = (SessionId(zxid.0), OpCode::CREATE_SESSION);
            let mut record = TxnHeader { session, zxid, opcode, ..TxnHeader::default() }.to_bytes();
            40_000.encode(&mut record);
            i64::from(Checksum::EMPTY.with(&record).0).encode(&mut log);
            record.encode(&mut log);
            log.push(b'B');
        }
        self.write(id, &format!("log.{first:x}"), &log).await;
    }

    async fn write(&self, id: usize, name: &str, bytes: &[u8]) {
        let directory = Path::new("/data/version-2");
        create_directory(&*self.disks[id], directory).await.unwrap();
        replace_whole(&*self.disks[id], &directory.join(name), bytes).await.unwrap();
    }

    async fn remove(&self, ids: &[usize], directory: &str) {
        for disk in ids.iter().map(|id| &self.disks[*id]) {
            disk.remove_directory(Path::new(directory)).await.unwrap();
            disk.sync_directory(Path::new("/data")).await.unwrap();
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_late_server_takes_the_newest_state_of_the_first_majority() {
    for late_count in [0, 1, 9] {
        let mut ensemble = Ensemble::new(0, &[3, 5, late_count]).await;
        ensemble.check(&[0, 1], Some(5)).await;
        ensemble.check(&[0, 1, 2], Some(5)).await;
        ensemble.check(&[0, 2], Some(5)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_silent_server_does_not_hold_up_an_import() {
    let mut ensemble = Ensemble::new(0, &[3, 5, 5]).await;
    ensemble.silent = Some(2);
    ensemble.check(&[0, 1], Some(5)).await;
}

#[tokio::test(start_paused = true)]
async fn the_current_epoch_outweighs_the_zxid() {
    let mut ensemble = Ensemble::new(0, &[9, 5, 3]).await;
    ensemble.write(1, "currentEpoch", b"2").await;
    ensemble.check(&[0, 1, 2], Some(5)).await;
}

#[tokio::test(start_paused = true)]
async fn an_empty_server_does_not_complete_a_majority() {
    let mut ensemble = Ensemble::new(0, &[0, 3, 5]).await;
    ensemble.check(&[0, 1], None).await;
    ensemble.check(&[0, 1, 2], Some(5)).await;
}

#[tokio::test(start_paused = true)]
async fn empty_servers_wait_for_a_server_that_is_reading_its_files() {
    let mut ensemble = Ensemble::new(0, &[0, 0, 5]).await;
    ensemble.operations_max[2] = 3;
    ensemble.check(&[0, 1, 2], None).await;
}

#[tokio::test(start_paused = true)]
async fn a_majority_of_other_voters_imports_nothing() {
    let mut ensemble = Ensemble::new(0, &[3, 3, 5]).await;
    ensemble.write_voters(0, 5).await;
    let errors = ensemble.run(&[0, 1]).await;
    assert!(errors.contains("the voters [0, 1, 2, 3, 4]"), "{errors}");
    ensemble.write_voters(0, 3).await;
    ensemble.check(&[0, 1, 2], Some(5)).await;
}

#[tokio::test(start_paused = true)]
async fn later_writes_of_a_standalone_server_are_never_ignored() {
    let mut ensemble = Ensemble::new(0, &[1, 1, 1]).await;
    for (id, count) in [3, 3, 5].into_iter().enumerate() {
        ensemble.disks[id].remove_file(Path::new("/data/version-2/log.100000001")).await.unwrap();
        ensemble.write_log(id, 0, count).await;
    }
    ensemble.check(&[0, 1], Some(3)).await;
    assert!(ensemble.run(&[0, 1, 2]).await.contains("started without them"));
}

#[tokio::test(start_paused = true)]
async fn an_import_survives_a_crash_of_the_importer_or_a_follower() {
    let of_follower = (20..140).step_by(7).map(|count| (1, count));
    for (victim, count) in (20..80).map(|count| (0, count)).chain(of_follower) {
        let mut ensemble = Ensemble::new(count, &[5, 3, 5]).await;
        ensemble.operations_max[victim] = count;
        ensemble.run(&[0, 1]).await;
        ensemble.operations_max[victim] = u64::MAX;
        // Without the importer, these two must not elect a leader with an empty log.
        assert_eq!(ensemble.run(&[1, 2]).await, "");
        ensemble.check(&[0, 1, 2], Some(5)).await;
    }
}

#[tokio::test(start_paused = true)]
async fn stale_files_are_not_imported_after_the_loss_of_a_directory() {
    let mut ensemble = Ensemble::new(0, &[5, 3, 3]).await;
    ensemble.check(&[0, 1, 2], Some(5)).await;
    ensemble.remove(&[0], "/data/klamm").await;
    ensemble.check(&[0, 1, 2], Some(5)).await;
    ensemble.remove(&[1, 2], "/data/klamm").await;
    ensemble.check(&[1, 2], None).await;

    let mut single = Ensemble::new(0, &[5]).await;
    single.check(&[0], Some(5)).await;
    single.remove(&[0], "/data/klamm").await;
    assert!(single.run(&[0]).await.contains("remove /data/klamm.imported"));
}

#[tokio::test(start_paused = true)]
async fn later_writes_of_apache_zookeeper_are_never_ignored() {
    let mut ensemble = Ensemble::new(0, &[5, 5, 5]).await;
    ensemble.check(&[0, 1, 2], Some(5)).await;
    for id in [0, 1] {
        ensemble.write_log(id, 2, 2).await;
    }
    assert!(ensemble.run(&[0]).await.contains("have changed since Klamm first started"));
    ensemble.remove(&[0, 1], "/data/klamm").await;
    assert!(ensemble.run(&[0, 2]).await.contains("server.2 started without them"));
    ensemble.remove(&[2], "/data/klamm").await;
    ensemble.check(&[0, 1, 2], Some(7)).await;
    // A later copy of the same log.
    ensemble.write_log(0, 2, 3).await;
    assert!(ensemble.run(&[0]).await.contains("have changed since Klamm first started"));
    ensemble.remove(&[0], "/data/version-2").await;
    ensemble.check(&[0, 1], Some(7)).await;
}

#[tokio::test(start_paused = true)]
async fn a_server_that_was_behind_exports_a_lower_zxid() {
    let mut ensemble = Ensemble::new(0, &[5, 5, 5]).await;
    ensemble.run(&[0, 1, 2]).await;
    ensemble.run(&[1, 2]).await;
    let run = async |id: usize, target| {
        export(&*ensemble.disks[id], &ensemble.config(id), Path::new(target)).await
    };
    assert!(run(0, "/out").await.unwrap().zxid < run(1, "/out").await.unwrap().zxid);
    assert!(run(2, "/data").await.unwrap_err().to_string().contains("it is not empty"));
}
