//! The quorum as its leader describes it.

mod object;
mod replication;
mod text;

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use client::admin::QuorumReplica as Replica;
use protocol::Collect;
use target::Target;
use target::cluster::{self, FirstCall};

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Quorum {
    cluster_id: String,
    leader_id: i32,
    leader_epoch: i32,
    high_watermark: i64,
    voters: Vec<Replica>,
    observers: Vec<Replica>,
    /// The endpoints of the voters, as `LISTENER://HOST:PORT`.
    endpoints: BTreeMap<i32, Vec<String>>,
}

/// The distance between the slowest voter and the leader.
struct Lag {
    offset_count: i64,
    /// `None` if the leader does not know when the voter was last caught up.
    time_ms: Option<i64>,
}

impl Quorum {
    /// Queries a broker or the active controller.
    ///
    /// # Errors
    /// Fails if the cluster rejects the request or does not respond.
    pub(super) async fn describe(target: &Target) -> Result<Self> {
        let first = FirstCall::new("describeMetadataQuorum");
        let admin = cluster::admin_with_controller(target, first).await?;
        let cluster_id = admin.describe_cluster().await?.cluster_id;
        let info = admin.describe_metadata_quorum().await?;
        let endpoints = info.endpoints.iter();
        let endpoints =
            endpoints.map(|(id, all)| (*id, all.iter().map(ToString::to_string).collect()));
        Ok(Self {
            cluster_id,
            leader_id: info.leader_id,
            leader_epoch: info.leader_epoch,
            high_watermark: info.high_watermark,
            voters: info.voters,
            observers: info.observers,
            endpoints: endpoints.collect_map(),
        })
    }

    fn lag(&self) -> Result<Lag> {
        let leader = self.leader()?;
        let slowest = self.voters.iter().min_by_key(|voter| voter.log_end_offset);
        let slowest = slowest.unwrap_or(leader);
        let caught_up = leader.last_caught_up_ms.zip(slowest.last_caught_up_ms);
        Ok(Lag {
            offset_count: leader.log_end_offset - slowest.log_end_offset,
            time_ms: match leader == slowest {
                true => Some(0),
                false => caught_up.map(|(leader_ms, slowest_ms)| leader_ms - slowest_ms),
            },
        })
    }

    /// Returns all replicas with their roles: first the leader, then followers, then observers.
    fn replicas(&self) -> Result<Vec<(&Replica, &'static str)>> {
        let leader = self.leader()?;
        let mut replicas = vec![(leader, "Leader")];
        let followers = self.voters.iter().filter(|voter| voter.id != leader.id);
        replicas.extend(followers.map(|follower| (follower, "Follower")));
        replicas.extend(self.observers.iter().map(|observer| (observer, "Observer")));
        Ok(replicas)
    }

    fn leader(&self) -> Result<&Replica> {
        let mut voters = self.voters.iter();
        let leader = voters.find(|voter| voter.id == self.leader_id);
        leader.context("describe the quorum: it has no leader")
    }

    fn endpoints_of(&self, replica: &Replica) -> &[String] {
        let endpoints = self.endpoints.get(&replica.id);
        endpoints.map_or(&[], Vec::as_slice)
    }
}

#[cfg(test)]
mod tests {
    use protocol::Uuid;
    use terminal::json_line::Object;

    use super::*;

    fn replica(id: i32, log_end_offset: i64, last_fetch_ms: Option<i64>) -> Replica {
        Replica {
            id,
            directory_id: Uuid::ZERO,
            log_end_offset,
            last_fetch_ms,
            last_caught_up_ms: last_fetch_ms,
        }
    }

    fn quorum() -> Quorum {
        let mut leader = replica(1, 1_979, Some(1_000));
        leader.directory_id = Uuid::METADATA_TOPIC;
        Quorum {
            cluster_id: "c".to_owned(),
            leader_id: 1,
            leader_epoch: 4,
            high_watermark: 1_970,
            voters: vec![replica(2, 1_970, Some(900)), leader],
            observers: vec![replica(9, 7, None)],
            endpoints: BTreeMap::from([(1, vec!["C://a:1".to_owned(), "D://a:2".to_owned()])]),
        }
    }

    #[test]
    fn the_status_is_that_of_the_leader_and_of_the_slowest_voter() {
        let expected = "\
ClusterId:              c
LeaderId:               1
LeaderEpoch:            4
HighWatermark:          1970
MaxFollowerLag:         9
MaxFollowerLagTimeMs:   100
CurrentVoters:          [{\"id\": 2}, {\"id\": 1, \"directoryId\": \"AAAAAAAAAAAAAAAAAAAAAQ\", \
\"endpoints\": [\"C://a:1\", \"D://a:2\"]}]
CurrentObservers:       [{\"id\": 9}]
";
        assert_eq!(quorum().status().unwrap(), expected);
        let leaderless = Quorum { leader_id: -1, ..quorum() };
        assert!(leaderless.status().is_err());
    }

    #[test]
    fn the_status_and_each_replica_are_objects() {
        let leader = r#""id":1,"directoryId":"AAAAAAAAAAAAAAAAAAAAAQ","#;
        let expected = r#"{"clusterId":"c","leader":1,"leaderEpoch":4,"highWatermark":1970,"#
            .to_owned()
            + r#""maxFollowerLag":9,"maxFollowerLagTimeMs":100,"currentVoters":["#
            + r#"{"id":2,"directoryId":null,"endpoints":[]},{"#
            + leader
            + r#""endpoints":["C://a:1","D://a:2"]}],"#
            + r#""currentObservers":[{"id":9,"directoryId":null,"endpoints":[]}]}"#;
        assert_eq!(quorum().status_object().unwrap().finish(), expected);
        let replication = quorum().replication(None).unwrap();
        let replicas: Vec<_> = replication.objects().map(Object::finish).collect();
        let first = r#""logEndOffset":1979,"lag":0,"lastFetchTimestamp":1000,"#.to_owned()
            + r#""lastCaughtUpTimestamp":1000,"status":"Leader"}"#;
        assert_eq!(replicas[0], format!("{{{leader}{first}"));
        let last = r#"{"id":9,"directoryId":null,"logEndOffset":7,"lag":1972,"#.to_owned()
            + r#""lastFetchTimestamp":null,"lastCaughtUpTimestamp":null,"status":"Observer"}"#;
        assert_eq!(replicas[2], last);
    }

    #[test]
    fn the_leader_stands_before_other_voters_and_these_before_observers() {
        let lines = |now_ms| {
            let text = quorum().replication(now_ms).unwrap().text();
            text.lines().map(str::to_owned).collect::<Vec<_>>()
        };
        let heading = "NodeId\tDirectoryId           \tLogEndOffset\tLag \tLastFetchTimestamp\t\
                       LastCaughtUpTimestamp\tStatus  \t";
        let leader = "1     \tAAAAAAAAAAAAAAAAAAAAAQ\t1979        \t0   \t1000              \t\
                      1000                 \tLeader  \t";
        let absolute = lines(None);
        assert_eq!(absolute[..2], [heading, leader]);
        let ends: Vec<_> = absolute[2..].iter().map(|line| line.trim_end()).collect();
        assert!(ends[0].ends_with("Follower") && ends[1].ends_with("Observer"), "{ends:?}");
        let relative = lines(Some(1_005));
        assert!(relative[1].contains("\t5 ms ago "), "{relative:?}");
        assert!(relative[3].contains("\t-1 "), "{relative:?}");
        assert!(quorum().replication(Some(999)).is_err());
    }
}
