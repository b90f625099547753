//! The offsets of file sources and sinks, whose input has changed since their workers stopped.

use super::unpack_all;
use crate::node::process::{TIMEOUT, eventually};

#[test]
fn workers_resume_without_repeating_or_skipping_a_line() {
    for copy in unpack_all("connect") {
        let node = copy.start_node();
        let server = node.address;
        let _workers = [
            "connect-standalone standalone.properties standalone-source.properties \
             standalone-sink.properties",
            "connect-distributed distributed.properties",
        ]
        .map(|start| copy.spawn(&format!("{start} --override bootstrap.servers={server}")));
        for mode in ["standalone", "distributed"] {
            // The consumer waits for the source, so that the file is polled only briefly.
            let consume = format!(
                "console-consumer --bootstrap-server {server} --topic {mode} --from-beginning \
                 --max-messages {} --timeout-ms {}",
                copy.recorded.lines().count(),
                TIMEOUT.as_millis()
            );
            let consumed = copy.directory.klamm(&consume).out.lines().count();
            assert_eq!(consumed, copy.recorded.lines().count(), "{}: {mode}", copy.release);
            let copied = eventually(|| {
                let copied = copy.directory.read(&format!("{mode}.out"));
                (copied.len() >= copy.recorded.len()).then_some(copied)
            });
            assert_eq!(copied, copy.recorded, "{}: {mode}", copy.release);
        }
    }
}

#[test]
fn stamped_offsets_tell_a_recreated_topic_from_one_that_has_grown() {
    for copy in unpack_all("stamps") {
        let node = copy.start_node();
        let _worker = copy.spawn(&format!(
            "connect-standalone worker.properties kept.properties recreated.properties \
             --override bootstrap.servers={}",
            node.address
        ));
        let copied = eventually(|| {
            let files = ["kept.out", "recreated.out"].map(|name| copy.directory.read(name));
            files.iter().all(|file| file.ends_with(" late 8\n")).then(|| files.concat())
        });
        assert_eq!(copied, copy.recorded, "{}", copy.release);
    }
}
