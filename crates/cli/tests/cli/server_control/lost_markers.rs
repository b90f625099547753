//! `klamm takeover check` on a node whose coordinator has skipped a transaction marker.

use std::fs;
use std::path::Path;

use protocol::compression::{Compressor, Decompressor};
use protocol::generated::transaction::TransactionValue;
use protocol::records::{BatchBuilder, BatchMut, BatchTemplate, Batches, NewRecord};
use protocol::wire::{Reader, Writer};

use crate::node::client::Client;
use crate::node::process::Node;
use crate::program::TestDirectory;

const ONGOING: i8 = 1;
const PREPARE_COMMIT: i8 = 2;
const COMPLETE_COMMIT: i8 = 4;
const NODE: &str = "process.roles=broker,controller\nnode.id=1\nlog.dirs=klamm-data\n\
    listeners=PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:0\n\
    controller.listener.names=CONTROLLER\ncontroller.quorum.bootstrap.servers=127.0.0.1:0\n";

/// Appends further states of the segment's last transaction, without writing any marker.
fn record_states(segment: &Path, statuses: &[i8], epoch_increment: i16) {
    let mut bytes = fs::read(segment).unwrap();
    let (mut decompressor, stored) = (Decompressor::new(), bytes.clone());
    let batch = Batches::new(&stored).last().unwrap().unwrap();
    let last = batch.records(&mut decompressor, 1 << 20).unwrap().last().unwrap().unwrap();
    let ongoing = TransactionValue::decode(0, &mut Reader::new(last.value.unwrap())).unwrap();
    let TransactionValue::TransactionLog(mut state) = ongoing else { panic!("{ongoing:?}") };
    state.producer_epoch += epoch_increment;
    state.client_transaction_version = 2;
    let mut builder = BatchBuilder::new(BatchTemplate::new(0));
    for status in statuses {
        state.transaction_status = *status;
        let mut writer = Writer::new();
        TransactionValue::TransactionLog(state.clone()).encode(&mut writer, 1).unwrap();
        let value = Some(&writer.into_parts().0[..]);
        builder.append(&NewRecord { timestamp_ms: 1, key: last.key, value, headers: &[] }).unwrap();
    }
    let mut decision = builder.finish(&mut Compressor::new()).unwrap();
    BatchMut::parse(&mut decision).unwrap().set_base_offset(last.offset + 1);
    bytes.extend(decision);
    fs::write(segment, bytes).unwrap();
}

#[test]
fn an_open_transaction_is_reported_once_its_coordinator_has_completed_it() {
    let directory = TestDirectory::new("takeover-markers", "unused");
    let keys = ["offsets.topic.num.partitions=1", "transaction.state.log.num.partitions=1"];
    let node = Node::start(&directory, &keys);
    let client = Client::connect(node.address);
    client.create_topic("t", 1, &[]);
    client.commit_in_open_transaction("payments", "g", "t");
    assert_eq!(node.stop().code(), Some(143));
    directory.write("node.properties", NODE);
    let findings = || {
        let all = directory.klamm("takeover check node.properties --json").objects();
        Vec::from_iter(all.into_iter().filter(|it| it["area"] == "transactions"))
    };
    assert!(findings().is_empty(), "{:?}", findings());

    let segment = format!("klamm-data/__transaction_state-0/{:020}.log", 0);
    record_states(&directory.path(&segment), &[PREPARE_COMMIT, COMPLETE_COMMIT], 1);
    let [finding] = &findings()[..] else { panic!("{:?}", findings()) };
    assert_eq!(finding["verdict"], "warning");
    let message = finding["message"].as_str().unwrap();
    let expected = r#""payments" is committed, but still open in __consumer_offsets-0"#;
    assert!(message.contains(expected), "{message}");

    record_states(&directory.path(&segment), &[ONGOING], 0);
    let [finding] = &findings()[..] else { panic!("{:?}", findings()) };
    let message = finding["message"].as_str().unwrap();
    assert!(message.contains("from offset 0, and the next one has begun"), "{message}");
}
