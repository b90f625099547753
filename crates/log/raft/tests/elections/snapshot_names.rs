//! These tests check that the names of snapshot files are parsed and printed as in Kafka.

use protocol::ids::{LeaderEpoch, Offset};
use raft::{NotASnapshot, SnapshotFileKind, SnapshotFileName};

#[test]
fn names_read_and_print_as_kafka_has_them() {
    for (name, kind) in [
        ("00000000000000003902-0000000002.checkpoint", SnapshotFileKind::Complete),
        ("00000000000000003902-0000000002.checkpoint.part", SnapshotFileKind::Partial),
        ("00000000000000003902-0000000002.checkpoint.deleted", SnapshotFileKind::Deleted),
    ] {
        let parsed: SnapshotFileName = name.parse().unwrap();
        assert_eq!((parsed.id.offset, parsed.id.epoch), (Offset(3902), LeaderEpoch(2)));
        assert_eq!(parsed.kind, kind);
        assert_eq!(parsed.to_string(), name);
    }
    let kafkas = "00000000000000003902-0000000002-123.checkpoint.part".parse();
    assert_eq!(kafkas.map(|name: SnapshotFileName| name.kind), Ok(SnapshotFileKind::Partial));
}

#[test]
fn other_names_are_refused() {
    for name in [
        "bootstrap.checkpoint",
        "00000000000000000000.snapshot",
        "99999999999999999999-0000000002.checkpoint",
        "0000000000000000390ü-000000000.checkpoint",
        "+0000000000000003902-0000000002.checkpoint",
        "",
    ] {
        assert_eq!(name.parse::<SnapshotFileName>(), Err(NotASnapshot), "{name}");
    }
}
