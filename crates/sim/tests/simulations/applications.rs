//! Whole applications, most on `klamm-streams`: some seeds, and scripted faults in virtual time.

use client::admin::{ElectionType, NewTopic, OffsetSpec};
use client::topic_follower::TopicFollower;
use client::{Admin, Consumer, Properties, Record, TopicPartition};
use sim::{Host, StreamsCounters, Testbed, Violation};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;
use streams::{
    BoxError, BufferConfig, Consumed, Context, Processor, Punctuation, PunctuationType, Response,
    Streams, Suppressed, TimeWindows, Topics,
};
use tokio::time::{Instant, sleep, timeout};

type Result<T = ()> = std::result::Result<T, BoxError>;

const EXACTLY_ONCE: (&str, &str) = ("processing.guarantee", "exactly_once_v2");
const SECOND: Duration = Duration::from_secs(1);

/// Exactly-once with all faults and with only broker kills, at-least-once, and a streams group.
#[test]
fn output_and_state_match_the_model_after_faults() {
    let mut total = StreamsCounters::default();
    for seed in [2, 5, 6, 8] {
        let outcome = sim::run_streams(seed, 8);
        expect_none(seed, outcome.violation);
        total += outcome.counters;
    }
    assert!(total.results > 1_000 && total.crashes > 0 && total.broker_crashes > 0, "{total}");
}

#[test]
fn a_share_group_finishes_each_job_and_no_confirmed_one_returns() {
    let mut total = sim::QueueCounters::default();
    for seed in [1, 2] {
        let outcome = sim::run_queue(seed, 8);
        expect_none(seed, outcome.violation);
        total += outcome.counters;
    }
    assert!(total.confirmed > 200 && total.under_one_leader > 20, "{total}");
}

#[test]
fn a_pause_a_slow_follower_and_frozen_disks_cause_no_overreaction() {
    for seed in [1, 2] {
        let outcome = sim::run_degraded(seed, 3);
        expect_none(seed, outcome.violation);
        assert!(outcome.counters.acked > 500, "seed {seed}:{}", outcome.counters);
    }
}

#[test]
fn registries_lose_no_schema_and_give_no_id_two_meanings() {
    let mut total = sim::RegistryCounters::default();
    for seed in [1, 2] {
        let outcome = sim::run_registry(seed, 4);
        expect_none(seed, outcome.violation);
        total += outcome.counters;
    }
    assert!(total.registered > 200 && total.claims > 4, "{total}");
}

/// Each seed makes another operating mistake. Seed 3 has a power outage, and seed 5 a request that
/// hangs.
#[test]
fn tiered_records_stay_readable_and_no_object_leaks() {
    let mut total = sim::TierCounters::default();
    for seed in [1, 3, 5, 7, 9] {
        let outcome = sim::run_tier(seed, 8);
        expect_none(seed, outcome.violation);
        total += outcome.counters;
    }
    assert!(total.remote > 0 && total.only_remote > 100, "{total}");
    assert!(total.aborted > 3 && total.expired > 0 && total.store_faults > 3, "{total}");
}

#[test]
fn balancers_heal_and_refill_a_broker_without_a_loss_or_a_leftover_throttle() {
    let outcome = sim::run_balancer(1, 1);
    expect_none(1, outcome.violation);
    let total = outcome.counters;
    assert!(total.healed == 1 && total.copies > 5 && total.throttles > 0, "{total}");
    assert!(total.leader_moves > 0 && total.acked > 100, "{total}");
}

#[test]
fn a_commit_to_an_unavailable_partition_times_out_and_is_repeated() {
    check(&["in"], async |mut testbed| {
        let out = NewTopic { name: "out".into(), assignment: vec![vec![3]], ..NewTopic::default() };
        testbed.create_topics(&[out]).await?;
        let calls = Arc::new(AtomicUsize::new(0));
        let of_host = Arc::clone(&calls);
        let mut host = testbed.host(1, &[EXACTLY_ONCE], move || {
            let (app, calls) = (Streams::new("app"), Arc::clone(&of_host));
            let count = move |_: &String, _: &String| _ = calls.fetch_add(1, Ordering::Relaxed);
            app.stream("in").peek(count).to("out");
            app
        });
        start(&mut host).await?;
        testbed.kill_broker(3);
        send(&testbed, "in", &["a"]).await?;
        sleep(20 * SECOND).await;
        assert!(calls.load(Ordering::Relaxed) > 1, "the task was not restarted");
        testbed.restart_brokers().await?;
        sleep(10 * SECOND).await;
        assert_eq!(output(&testbed).await?, ["a"]);
        host.stop().await
    });
}

/// If the store had the later window, the replayed record of the earlier window would be late.
#[test]
fn at_least_once_loses_no_result_whose_changelog_was_available() {
    check(&["in"], async |testbed| {
        let out = NewTopic::new("out", 1, 3).with_config("max.message.bytes", "1");
        testbed.create_topics(&[out]).await?;
        let mut host = testbed.host(1, &[("statestore.cache.max.bytes", "0")], || {
            let app = Streams::new("app");
            let grouped = app.stream::<String, String>("in").group_by_key();
            let counts = grouped.windowed_by(TimeWindows::tumbling(SECOND)).count("counts");
            counts.to_stream().map(|window, _| ((), window.key.clone())).to("out");
            app
        });
        send(&testbed, "in", &["a"]).await?;
        sleep(5 * SECOND).await;
        send(&testbed, "in", &["b"]).await?;
        host.start().await?;
        expect_failure(&host, "write a record to topic out").await?;
        let deleted = testbed.admin()?.delete_topics(&["out"]).await;
        deleted.into_values().try_for_each(|it| it.map(drop))?;
        sleep(SECOND).await;
        testbed.create_topics(&[NewTopic::new("out", 1, 3)]).await?;
        start(&mut host).await?;
        assert_eq!(output(&testbed).await?, ["a", "b"]);
        host.stop().await
    });
}

#[test]
fn an_instance_fails_if_a_processor_does_not_return() {
    check(&["out"], async |testbed| {
        testbed.create_topics(&[NewTopic::new("in", 2, 3)]).await?;
        let [mut blocked, mut other] = [1, 2].map(|it| testbed.host(it, &[], || copy("in")));
        start(&mut blocked).await?;
        // Idle tasks also run a job every ten seconds.
        blocked.stall_until(Instant::now() + 3_600 * SECOND);
        send(&testbed, "in", &["a"]).await?;
        sleep(11 * SECOND).await;
        blocked.stall_until(Instant::now());
        other.start().await?;
        sleep(300 * SECOND).await;
        expect_failure(&blocked, "has not returned within max.poll.interval.ms").await?;
        sleep(5 * SECOND).await;
        assert_eq!(output(&testbed).await?, ["a"]);
        other.stop().await
    });
}

#[test]
fn a_missing_output_topic_fails_the_instance_and_loses_nothing() {
    check(&["in"], async |testbed| {
        let mut host = testbed.host(1, &[], || copy("in"));
        start(&mut host).await?;
        send(&testbed, "in", &["a"]).await?;
        expect_failure(&host, "topic out: the topic does not exist").await?;
        testbed.create_topics(&[NewTopic::new("out", 1, 3)]).await?;
        start(&mut host).await?;
        assert_eq!(output(&testbed).await?, ["a"]);
        host.stop().await
    });
}

/// The former leader has the first count, and only its successor has the second.
#[test]
fn a_restoration_does_not_end_at_the_offset_of_a_former_leader() {
    check(&["in", "out"], async |testbed| {
        let application = || {
            let app = Streams::new("app");
            let counts = app.stream::<String, String>("in").group_by_key().count("counts");
            counts.to_stream().flat_map_values(|count| count.map(|it| it.to_string())).to("out");
            app
        };
        let mut first = testbed.host(1, &[EXACTLY_ONCE], application);
        start(&mut first).await?;
        send(&testbed, "in", &["a"]).await?;
        assert_eq!(output(&testbed).await?, ["1"]);
        let changelog = "app-counts-changelog";
        let metadata = testbed.admin()?.cluster().refresh(&[changelog]).await?;
        let leader = metadata.leader(changelog, 0).unwrap();
        testbed.set_cut_off(leader, true);
        sleep(10 * SECOND).await;
        send(&testbed, "in", &["a"]).await?;
        sleep(60 * SECOND).await;
        first.stop().await?;
        let server = metadata.node(leader).unwrap().address.to_string();
        let properties = [EXACTLY_ONCE, ("bootstrap.servers", &server)];
        let mut second = testbed.host(2, &properties, application);
        second.start().await?;
        sleep(20 * SECOND).await;
        testbed.set_cut_off(leader, false);
        send(&testbed, "in", &["a"]).await?;
        sleep(60 * SECOND).await;
        assert_eq!(output(&testbed).await?, ["1", "2", "3"]);
        second.stop().await
    });
}

/// Connect's offsets and configurations are read in this way.
#[test]
fn a_followed_topic_is_not_read_to_the_end_of_a_former_leader() {
    check(&["state"], async |testbed| {
        send(&testbed, "state", &["a"]).await?;
        let metadata = testbed.admin()?.cluster().refresh(&["state"]).await?;
        let leader = metadata.leader("state", 0).unwrap();
        testbed.set_cut_off(leader, true);
        sleep(10 * SECOND).await;
        send(&testbed, "state", &["b"]).await?;

        let stale = testbed.client_of(&metadata.node(leader).unwrap().address.to_string())?;
        stale.refresh(&["state"]).await?;
        let count = Arc::new(AtomicUsize::new(0));
        let applied = Arc::clone(&count);
        let apply = move |_| _ = applied.fetch_add(1, Ordering::Relaxed);
        let (admin, consumer) = (Admin::new(&stale)?, Consumer::new(&stale, &Properties::new())?);
        let follower =
            TopicFollower::start(admin, consumer, vec![TopicPartition::new("state", 0)], apply)?;
        follower.read_to_end().await?;
        assert_eq!(count.load(Ordering::Relaxed), 1, "the former leader was not asked");
        follower.confirm_leaders().await;
        follower.read_to_end().await?;
        assert_eq!(count.load(Ordering::Relaxed), 2);
        testbed.set_cut_off(leader, false);
        Ok(())
    });
}

#[test]
fn a_streams_group_creates_topics_assigns_tasks_and_keeps_the_topology() {
    check(&[], async |mut testbed| {
        let properties = [("group.protocol", "streams"), EXACTLY_ONCE];
        let [mut first, mut second] = [1, 2].map(|it| testbed.host(it, &properties, count));
        first.start().await?;
        sleep(20 * SECOND).await;
        expect_failure(&first, "Source topics in are missing").await?;
        testbed.create_topics(&[NewTopic::new("in", 2, 3)]).await?;
        start(&mut first).await?;
        start(&mut second).await?;
        sleep(15 * SECOND).await;
        for id in 1..=3 {
            testbed.kill_broker(id);
            sleep(5 * SECOND).await;
            testbed.restart_brokers().await?;
        }
        let admin = testbed.admin()?;
        let described = admin.describe_streams_topologies(&["app"]).await.remove("app").unwrap()?;
        assert_eq!(described.group.state, "Stable");
        let counts = described.tasks.values().map(|it| it.assigned.active.len());
        assert_eq!(Vec::from_iter(counts), [1, 1]);
        let subtopology = &described.topology.subtopologies["0"];
        assert_eq!(subtopology.nodes.len(), 2);
        assert!(subtopology.changelog_topics.contains_key("app-counts-changelog"));
        first.stop().await?;
        second.stop().await
    });
}

#[test]
fn a_deleted_source_topic_fails_the_instance() {
    check(&["orders", "out"], async |testbed| {
        let mut host = testbed.host(1, &[], || copy("orders"));
        start(&mut host).await?;
        testbed
            .admin()?
            .delete_topics(&["orders"])
            .await
            .into_values()
            .try_for_each(|it| it.map(drop))?;
        expect_failure(&host, "orders").await
    });
}

#[test]
fn a_deleted_topic_of_a_pattern_does_not_block_the_commit_of_other_topics() {
    for guarantee in ["at_least_once", "exactly_once_v2"] {
        check(&["in-1", "in-2", "out"], async |testbed| {
            let properties = [("processing.guarantee", guarantee), ("commit.interval.ms", "4000")];
            let mut host = testbed.host(1, &properties, || copy(Topics::Pattern("in-.*".into())));
            start(&mut host).await?;
            send(&testbed, "in-1", &["a"]).await?;
            send(&testbed, "in-2", &["b"]).await?;
            sleep(SECOND).await;
            testbed
                .admin()?
                .delete_topics(&["in-2"])
                .await
                .into_values()
                .try_for_each(|it| it.map(drop))?;
            sleep(20 * SECOND).await;
            assert_eq!(committed(&testbed, "in-1").await?, 1, "{guarantee}");
            host.stop().await
        });
    }
}

#[test]
fn a_global_store_is_rebuilt_if_records_are_deleted_before_it_reads_them() {
    check(&["in"], async |testbed| {
        let mut host = testbed.host(1, &[], || {
            let app = Streams::new("app");
            app.global_table_with::<String, String>("in", Consumed::new(), "global");
            app
        });
        send(&testbed, "in", &["a"]).await?;
        start(&mut host).await?;
        host.isolate();
        sleep(SECOND).await;
        send(&testbed, "in", &["b", "c"]).await?;
        testbed
            .admin()?
            .delete_records(&[(TopicPartition::new("in", 0), 2)].into())
            .await
            .into_values()
            .try_for_each(|it| it.map(drop))?;
        host.reconnect();
        expect_failure(&host, "update global store global").await?;
        start(&mut host).await?;
        let get = |key: &str| host.instance().get::<String, String>("global", &key.to_owned());
        assert_eq!((get("a")?, get("c")?), (None, Some("c".to_owned())));
        host.stop().await
    });
}

/// The stores have offset 1 of logs that have lost their first record, and have three others now.
#[test]
fn stores_are_rebuilt_if_their_logs_were_truncated_and_have_grown_again() {
    check(&["in"], async |mut testbed| {
        let topics = ["names", "app-counts-changelog"].map(|name| {
            let topic =
                NewTopic { name: name.into(), assignment: vec![vec![1, 2]], ..NewTopic::default() };
            topic.with_config("min.insync.replicas", "1").with_config("cleanup.policy", "compact")
        });
        testbed.create_topics(&topics).await?;
        let [mut first, mut second] = [1, 2].map(|number| {
            testbed.host(number, &[("commit.interval.ms", "100")], || {
                let app = Streams::new("app");
                app.global_table_with::<String, String>("names", Consumed::new(), "names");
                app.stream::<String, String>("in").group_by_key().count("counts");
                app
            })
        });
        let process = async |testbed: &Testbed<'_>, host: &mut Host, keys: &[&str]| {
            send(testbed, "names", keys).await?;
            send(testbed, "in", keys).await?;
            start(host).await?;
            sleep(5 * SECOND).await;
            host.stop().await
        };
        // Creates the internal topics while all brokers run.
        process(&testbed, &mut first, &[]).await?;
        testbed.kill_broker(2);
        sleep(10 * SECOND).await;
        process(&testbed, &mut first, &["lost"]).await?;
        testbed.kill_broker(1);
        testbed.start_broker(2);
        sleep(20 * SECOND).await;
        testbed.admin()?.elect_leaders(ElectionType::Unclean, None).await?;
        sleep(5 * SECOND).await;
        testbed.restart_brokers().await?;
        process(&testbed, &mut second, &["a", "b", "c"]).await?;
        start(&mut first).await?;
        for (key, is_present) in [("lost".to_owned(), false), ("a".to_owned(), true)] {
            let name = first.instance().get::<String, String>("names", &key)?;
            let count = first.instance().get::<String, i64>("counts", &key)?;
            assert_eq!((name.is_some(), count.is_some()), (is_present, is_present), "{key}");
        }
        first.stop().await
    });
}

/// The commit comes after the election, when the client knows the epoch of the new leader.
#[test]
fn a_store_is_rebuilt_if_its_changelog_was_truncated_before_the_commit() {
    check(&[], async |mut testbed| {
        let assigned = |name: &str, replicas| {
            let topic =
                NewTopic { name: name.into(), assignment: vec![replicas], ..NewTopic::default() };
            topic.with_config("min.insync.replicas", "1")
        };
        let changelog = assigned("app-counts-changelog", vec![1, 2]);
        testbed.create_topics(&[assigned("in", vec![3]), changelog]).await?;
        let properties = [("commit.interval.ms", "3600000"), ("statestore.cache.max.bytes", "0")];
        let [mut first, mut second] = [1, 2].map(|it| testbed.host(it, &properties, count));
        start(&mut first).await?;
        testbed.kill_broker(2);
        sleep(10 * SECOND).await;
        send(&testbed, "in", &["lost"]).await?;
        sleep(5 * SECOND).await;
        testbed.kill_broker(1);
        testbed.start_broker(2);
        sleep(20 * SECOND).await;
        testbed.admin()?.elect_leaders(ElectionType::Unclean, None).await?;
        testbed.restart_brokers().await?;
        sleep(5 * SECOND).await;
        // This refreshes the changelog's metadata, which an idle producer does not.
        first.instance().store_lags().await?;
        first.stop().await?;
        send(&testbed, "in", &["a", "b"]).await?;
        start(&mut second).await?;
        sleep(5 * SECOND).await;
        second.stop().await?;
        start(&mut first).await?;
        assert_eq!(first.instance().get::<String, i64>("counts", &"a".to_owned())?, Some(1));
        assert_eq!(metric(&first, "stream-state-metrics", "reset-total"), Some(1.0));
        first.stop().await
    });
}

#[test]
fn the_changelog_of_another_instance_is_not_a_former_name() {
    check(&["left", "right"], async |testbed| {
        let topology = || {
            let app = Streams::new("app");
            for topic in ["left", "right"] {
                let grouped = app.stream::<String, String>(topic).group_by_key();
                grouped.count(streams::Materialized::unnamed());
            }
            app
        };
        let [mut first, mut second] = [1, 2].map(|it| testbed.host(it, &[], topology));
        start(&mut first).await?;
        start(&mut second).await?;
        sleep(30 * SECOND).await;
        assert_eq!(metric(&second, "stream-state-metrics", "reset-total"), Some(0.0));
        second.stop().await?;
        first.stop().await
    });
}

/// The committed offset is 1, in a log that has lost its first record and has two others now.
#[test]
fn no_record_of_a_truncated_input_is_skipped() {
    check(&["out"], async |mut testbed| {
        let input =
            NewTopic { name: "in".into(), assignment: vec![vec![1, 2]], ..NewTopic::default() };
        testbed.create_topics(&[input.with_config("min.insync.replicas", "1")]).await?;
        let mut host = testbed.host(1, &[], || copy("in"));
        start(&mut host).await?;
        testbed.kill_broker(2);
        sleep(10 * SECOND).await;
        send(&testbed, "in", &["lost"]).await?;
        sleep(5 * SECOND).await;
        host.stop().await?;
        testbed.kill_broker(1);
        testbed.start_broker(2);
        sleep(20 * SECOND).await;
        testbed.admin()?.elect_leaders(ElectionType::Unclean, None).await?;
        testbed.restart_brokers().await?;
        send(&testbed, "in", &["a", "b"]).await?;
        start(&mut host).await?;
        sleep(5 * SECOND).await;
        assert_eq!(output(&testbed).await?, ["lost", "a", "b"]);
        assert_eq!(metric(&host, "stream-thread-metrics", "offset-reset-total"), Some(1.0));
        host.stop().await
    });
}

/// The topic is recreated after the task has fetched its offset, and before it reads a record.
#[test]
fn an_offset_without_a_stamp_is_not_applied_to_a_recreated_input() {
    check(&["in", "out"], async |testbed| {
        let (admin, mut host) = (testbed.admin()?, testbed.host(1, &[], || copy("in")));
        send(&testbed, "in", &["a", "b"]).await?;
        let offsets = [(TopicPartition::new("in", 0), 2.into())].into();
        admin
            .alter_consumer_group_offsets("app", &offsets)
            .await
            .into_values()
            .try_for_each(|it| it)?;
        host.start().await?;
        host.stall_until(Instant::now() + 20 * SECOND);
        sleep(10 * SECOND).await;
        admin.delete_topics(&["in"]).await.into_values().try_for_each(|it| it.map(drop))?;
        testbed.create_topics(&[NewTopic::new("in", 1, 3)]).await?;
        send(&testbed, "in", &["1", "2", "3"]).await?;
        sleep(20 * SECOND).await;
        assert_eq!(output(&testbed).await?, ["1", "2", "3"]);
        host.stop().await
    });
}

/// The input is paused, so that only a periodic metadata request reveals the new topic. The task
/// waits for a record of `other`, and then processes the first three records of the deleted topic.
#[test]
fn no_record_of_a_recreated_input_is_skipped_or_purged() {
    const INPUT: &str = "app-input-repartition";
    let topology = || {
        let app = Streams::new("app");
        let input = app.stream::<String, String>("in").name_next("input").repartition();
        input.merge(&app.stream("other")).to("out");
        app
    };
    let cases = [("at_least_once", false), ("exactly_once_v2", false), ("exactly_once_v2", true)];
    for (guarantee, is_noticed) in cases {
        check(&["in", INPUT, "other", "out"], async |testbed| {
            let properties = [
                ("processing.guarantee", guarantee),
                ("metadata.max.age.ms", if is_noticed { "5000" } else { "300000" }),
                ("buffered.records.per.partition", "1"),
                ("commit.interval.ms", "100"),
                ("max.task.idle.ms", "3600000"),
                ("repartition.purge.interval.ms", "1000"),
                ("session.timeout.ms", "10000"),
            ];
            let (admin, mut host) = (testbed.admin()?, testbed.host(1, &properties, topology));
            send(&testbed, INPUT, &["a", "b", "c"]).await?;
            let release = Record::new("other", "x").with_timestamp(admin.cluster().wall_ms() + 500);
            sleep(SECOND).await;
            send(&testbed, INPUT, &["d", "e", "f"]).await?;
            start(&mut host).await?;
            sleep(5 * SECOND).await;
            host.isolate();
            admin.delete_topics(&[INPUT]).await.into_values().try_for_each(|it| it.map(drop))?;
            sleep(SECOND).await;
            testbed.create_topics(&[NewTopic::new(INPUT, 1, 3)]).await?;
            host.reconnect();
            send(&testbed, INPUT, &["1", "2", "3", "4"]).await?;
            sleep(15 * SECOND).await;
            let producer = testbed.producer()?;
            producer.send(release.with_key("x")).await?.await?;
            sleep(5 * SECOND).await;
            host.stop().await?;
            // The offsets of a transaction are committed by topic name.
            if guarantee == "at_least_once" || is_noticed {
                assert_eq!(committed(&testbed, INPUT).await?, 0, "{guarantee}");
            }
            host.configure(|config| config.set("max.task.idle.ms", 0));
            start(&mut host).await?;
            sleep(5 * SECOND).await;
            let expected = ["a", "b", "c", "x", "1", "2", "3", "4"];
            assert_eq!(output(&testbed).await?, expected, "{guarantee}, {is_noticed}");
            let partitions = [TopicPartition::new(INPUT, 0)];
            let starts = admin.list_offsets(&partitions, OffsetSpec::Earliest).await;
            assert_eq!(starts[&partitions[0]].clone()?.map(|it| it.offset), Some(4), "not purged");
            host.stop().await
        });
    }
}

#[test]
fn a_record_from_the_future_closes_no_window() {
    for guarantee in ["at_least_once", "exactly_once_v2"] {
        check(&["out", "dead"], async |testbed| {
            let input = NewTopic::new("in", 1, 3);
            let input = input.with_config("message.timestamp.after.max.ms", i64::MAX.to_string());
            testbed.create_topics(&[input]).await?;
            let properties =
                [("processing.guarantee", guarantee), ("statestore.cache.max.bytes", "0")];
            let mut host = testbed.host(1, &properties, || {
                let app = Streams::new("app");
                let grouped = app.stream::<String, String>("in").group_by_key();
                let counts = grouped.windowed_by(TimeWindows::tumbling(SECOND)).count("counts");
                let results = counts
                    .suppress(Suppressed::until_window_closes(BufferConfig::unbounded()))
                    .to_stream();
                results.map(|_, count| ((), count.map(|it| it.to_string()))).to("out");
                app
            });
            host.configure(|it| it.on_processing_error(|_| Response::DeadLetter("dead".into())));
            let (producer, now_ms) = (testbed.producer()?, testbed.admin()?.cluster().wall_ms());
            for delay_ms in [0, 86_400_000, 0, 5_000] {
                let record = Record::new("in", "").with_key("a").with_timestamp(now_ms + delay_ms);
                producer.send(record).await?.await?;
            }
            host.start().await?;
            sleep(20 * SECOND).await;
            assert_eq!(output(&testbed).await?, ["2"], "{guarantee}");
            let incomplete = metric(&host, "stream-metrics", "incomplete-dead-letters-total");
            assert_eq!(incomplete, Some(1.0), "the dead letter has lost its timestamp");
            host.stop().await
        });
    }
}

/// Each record is smaller than the one before, so that it needs a rule of its own.
#[test]
fn many_rejected_records_do_not_stop_an_application_whose_handler_skips() {
    check(&["in"], async |testbed| {
        let out = NewTopic::new("out", 1, 3).with_config("max.message.bytes", "500");
        testbed.create_topics(&[out]).await?;
        let mut host = testbed.host(1, &[EXACTLY_ONCE], || copy("in"));
        host.configure(|config| config.on_production_error(|_| Response::Continue));
        start(&mut host).await?;
        for size in (600..620).rev() {
            send(&testbed, "in", &[&"x".repeat(size)]).await?;
            sleep(5 * SECOND).await;
        }
        send(&testbed, "in", &["a"]).await?;
        sleep(5 * SECOND).await;
        assert_eq!(output(&testbed).await?, ["a"]);
        host.stop().await
    });
}

#[test]
fn the_state_of_a_task_that_has_moved_is_deleted_and_counted() {
    check(&[], async |testbed| {
        testbed.create_topics(&[NewTopic::new("in", 2, 3)]).await?;
        let properties = [("state.cleanup.delay.ms", "1000")];
        let [mut first, mut second] = [1, 2].map(|it| testbed.host(it, &properties, count));
        start(&mut first).await?;
        start(&mut second).await?;
        sleep(20 * SECOND).await;
        assert_eq!(metric(&first, "stream-metrics", "deleted-task-states-total"), Some(1.0));
        first.stop().await?;
        second.stop().await
    });
}

#[test]
fn a_punctuation_with_a_rejected_result_is_repeated_for_the_handler() {
    struct Periodic;
    impl Processor<String, String> for Periodic {
        type Key = String;
        type Value = String;

        fn init(&mut self, context: &mut Context<String, String>) -> streams::Result<()> {
            context.schedule(360 * SECOND, PunctuationType::WallClockTime).map(drop)
        }

        fn process(
            &mut self,
            _: streams::Record<String, String>,
            _: &mut Context<String, String>,
        ) -> streams::Result<()> {
            Ok(())
        }

        fn punctuate(
            &mut self,
            at: Punctuation,
            context: &mut Context<String, String>,
        ) -> streams::Result<()> {
            let values = ["a".to_owned(), "b".repeat(600), "c".to_owned()];
            values.into_iter().try_for_each(|it| {
                context.forward(streams::Record::new(String::new(), it, at.timestamp))
            })
        }
    }
    check(&["in"], async |testbed| {
        let out = NewTopic::new("out", 1, 3).with_config("max.message.bytes", "500");
        testbed.create_topics(&[out]).await?;
        let mut host = testbed.host(1, &[EXACTLY_ONCE], || {
            let app = Streams::new("app");
            app.stream::<String, String>("in").process(|| Periodic, &[]).to("out");
            app
        });
        start(&mut host).await?;
        sleep(380 * SECOND).await;
        // The default handler gets the result, long before the next punctuation.
        expect_failure(&host, "write a record to topic out").await
    });
}

#[test]
fn a_changed_generated_name_and_unreadable_commit_metadata_are_counted() {
    check(&["in", "app-KSTREAM-AGGREGATE-STATE-STORE-0000000009-changelog"], async |testbed| {
        let mut next = client::OffsetAndMetadata::new(0);
        next.metadata = "by hand".into();
        let (admin, offsets) = (testbed.admin()?, [(TopicPartition::new("in", 0), next)].into());
        let altered = admin.alter_consumer_group_offsets("app", &offsets).await;
        altered.into_values().try_for_each(|it| it)?;
        let mut host = testbed.host(1, &[], || {
            let (app, store) = (Streams::new("app"), streams::Materialized::unnamed());
            app.stream::<String, String>("in").group_by_key().count(store);
            app
        });
        start(&mut host).await?;
        sleep(5 * SECOND).await;
        assert_eq!(metric(&host, "stream-state-metrics", "reset-total"), Some(1.0));
        assert_eq!(metric(&host, "stream-thread-metrics", "offset-reset-total"), Some(1.0));
        host.stop().await
    });
}

#[test]
fn a_changelog_record_without_a_key_is_counted() {
    check(&["in", "app-counts-changelog"], async |testbed| {
        let producer = testbed.producer()?;
        producer.send(Record::new("app-counts-changelog", "")).await?.await?;
        let mut host = testbed.host(1, &[], count);
        start(&mut host).await?;
        sleep(5 * SECOND).await;
        assert_eq!(metric(&host, "stream-task-metrics", "dropped-records-total"), Some(1.0));
        host.stop().await
    });
}

/// KAFKA-19479.
#[test]
fn no_offset_is_committed_for_a_rejected_record_of_a_split_batch() {
    check(&["in"], async |testbed| {
        let out = NewTopic::new("out", 1, 3).with_config("max.message.bytes", "500");
        testbed.create_topics(&[out]).await?;
        send(&testbed, "in", &["a", "b", "c", &"d".repeat(500)]).await?;
        let properties = [("commit.interval.ms", "2000"), ("linger.ms", "5000")];
        let mut host = testbed.host(1, &properties, || copy("in"));
        host.start().await?;
        expect_failure(&host, "write a record to topic out").await?;
        assert!(committed(&testbed, "in").await? < 4);
        Ok(())
    });
}

/// Runs a script on a cluster that has these topics, with one partition each.
fn check(topics: &[&str], script: impl AsyncFnOnce(Testbed<'_>) -> Result) {
    let topics: Vec<_> = topics.iter().map(|name| NewTopic::new(*name, 1, 3)).collect();
    let outcome = sim::run_testbed(1, async |testbed| {
        testbed.create_topics(&topics).await?;
        script(testbed).await
    });
    expect_none(1, outcome.violation);
}

fn expect_none(seed: u64, violation: Option<Violation>) {
    if let Some(Violation { invariant, message, history }) = violation {
        panic!("seed {seed} violates {invariant}: {message}\n{}", history.join("\n"));
    }
}

fn copy(topics: impl Into<Topics>) -> Streams {
    let app = Streams::new("app");
    app.stream::<String, String>(topics).to("out");
    app
}

fn count() -> Streams {
    let app = Streams::new("app");
    app.stream::<String, String>("in").group_by_key().count("counts");
    app
}

fn metric(host: &Host, group: &str, name: &str) -> Option<f64> {
    host.instance().metrics().named(group, name).next()?.value.number()
}

async fn start(host: &mut Host) -> Result {
    host.start().await?;
    Ok(host.instance().wait_until_running().await?)
}

async fn expect_failure(host: &Host, expected: &str) -> Result {
    let stopped = timeout(60 * SECOND, host.instance().stopped()).await;
    let error = stopped.ok().and_then(|it| it.err()).ok_or("the instance has not failed")?;
    assert!(error.to_string().contains(expected), "{error}");
    Ok(())
}

/// Sends records whose keys equal their values.
async fn send(testbed: &Testbed<'_>, topic: &str, values: &[&str]) -> Result {
    let producer = testbed.producer()?;
    for value in values {
        producer
            .send(Record::new(topic, value.to_string()).with_key(value.to_string()))
            .await?
            .await?;
    }
    Ok(())
}

async fn output(testbed: &Testbed<'_>) -> Result<Vec<client::Bytes>> {
    sleep(SECOND).await;
    let records = Testbed::read(&mut testbed.consumer(&["out"], 1)?).await?;
    Ok(records.into_iter().filter_map(|record| record.value).collect())
}

async fn committed(testbed: &Testbed<'_>, topic: &str) -> Result<i64> {
    let offsets = testbed.admin()?.list_consumer_group_offsets("app").await?;
    Ok(offsets.get(&TopicPartition::new(topic, 0)).map_or(0, |next| next.offset))
}
