//! Names, contents and rotation of objects, and rejected configurations.

use std::io::read_to_string;

use flate2::read::GzDecoder;

use super::fixture::{World, config, records, run};

const BY_FIELD: &str = "partitioner.class=P:FieldPartitioner partition.field.name=a";
const BY_TIME: &str = "timestamp.extractor=RecordField timestamp.field=a";

/// The names of the objects below `topics/t/`, or the error.
fn names(settings: &str, fields: &[&str]) -> String {
    let world = World::new();
    let values: Vec<_> = fields.iter().map(|field| format!(r#"{{"a":{field}}}"#)).collect();
    let mut task = world.task(&format!("filename.offset.zero.pad.width=0 {settings}"));
    match run(task.put_at(&records(&values), 0)).and_then(|()| run(task.put_at(&[], 0))) {
        Ok(()) => Vec::from_iter(world.objects().into_keys()).join(" ").replace("topics/t/", ""),
        Err(error) => error.message,
    }
}

#[test]
fn a_field_stays_within_its_segment() {
    assert_eq!(names(BY_FIELD, &[r#""../x 'y\"%\n""#]), "a=..%2Fx 'y\"%25%0A/t+0+0.json");
    assert_eq!(names(BY_FIELD, &["7", "null"]), "a=7/t+0+0.json a=null/t+0+1.json");
    assert!(names(BY_FIELD, &["[]"]).contains("partition.field.name"));
    assert!(names(BY_FIELD, &[&format!("{:?}", "x".repeat(1024))]).contains("exceeds"));
}

#[test]
fn directories_follow_the_local_calendar() {
    let hourly = format!("{BY_TIME} partitioner.class=P:HourlyPartitioner timezone=Asia/Kolkata");
    let time = r#""2024-12-30T18:40:00Z""#;
    assert_eq!(names(&hourly, &[time]), "year=2024/month=12/day=31/hour=00/t+0+0.json");
    assert!(names(&hourly, &["9223372036854775807"]).contains("out of range"));
    assert!(names(&hourly, &["true"]).contains("timestamp.field"));
    let custom = format!(
        "{BY_TIME} partitioner.class=P:TimeBasedPartitioner partition.duration.ms=900000 \
         path.format='it''s%'YYYY/xxxx-w/MMM/E/HHmm/"
    );
    assert_eq!(names(&custom, &[time]), "it's%2024/2025-1/Dec/Mon/1830/t+0+0.json");
}

#[test]
fn record_time_and_memory_rotate_before_the_flush_size() {
    let by_time = format!("{BY_TIME} flush.size=99 rotate.interval.ms=10");
    let expected = "partition=0/t+0+0.json partition=0/t+0+3.json";
    assert_eq!(names(&by_time, &["5", "14", "0", "15", "25"]), expected);
    assert_eq!(names("flush.size=99", &["1"]), "");
    assert_eq!(names("flush.size=99 klamm.buffer.bytes=9", &["1"]), "partition=0/t+0+0.json");
}

#[test]
fn the_schedule_counts_from_local_midnight() {
    let world = World::new();
    let mut task =
        world.task("flush.size=9 rotate.schedule.interval.ms=3600000 timezone=Asia/Kolkata");
    run(task.put_at(&records(&["1"]), 5)).unwrap();
    for (now_ms, count) in [(1_799_999, 0), (1_800_000, 1)] {
        run(task.put_at(&[], now_ms)).unwrap();
        assert_eq!(world.objects().len(), count);
    }
}

#[test]
fn a_tombstone_fails_is_ignored_or_is_written_with_its_key() {
    let (world, mut tombstone) = (World::new(), records(&["null"]));
    tombstone[0].record.key.value = "k".into();
    let put = |settings| run(world.task(settings).put_at(&tombstone, 0));
    assert!(put("").unwrap_err().message.contains("behavior.on.null.values"));
    put("behavior.on.null.values=ignore").unwrap();
    assert!(world.objects().is_empty());
    put("behavior.on.null.values=write store.kafka.keys=true keys.format.class=JsonFormat")
        .unwrap();
    assert_eq!(world.objects()["topics/t/tombstone/t+0+0000000000.keys.json"], "\"k\"\n");
}

#[test]
fn large_objects_survive_parts_and_compression() {
    let line = "x".repeat((1 << 20) - 1);
    let settings = "format.class=F:bytearray.ByteArrayFormat s3.part.size=5242880 flush.size=10";
    let (world, mut records) = (World::new(), records(&["0"; 10]));
    records.iter_mut().for_each(|it| it.record.value.value = line.as_str().into());
    for compression in ["none", "gzip s3.compression.level=0"] {
        let mut task = world.task(&format!("{settings} s3.compression.type={compression}"));
        records.chunks(3).for_each(|put| run(task.put_at(put, 0)).unwrap());
    }
    let (objects, expected) = (world.objects(), format!("{line}\n").repeat(10));
    assert!(objects["topics/t/partition=0/t+0+0000000000.bin"] == expected);
    let compressed = &objects["topics/t/partition=0/t+0+0000000000.bin.gz"];
    assert!(read_to_string(GzDecoder::new(&compressed[..])).unwrap() == expected);
}

#[test]
fn an_invalid_value_is_rejected_by_its_key() {
    for settings in [
        "format.class=F:avro.AvroFormat",
        "schema.compatibility=FULL",
        "s3.bucket.name=a/b",
        "s3.region=a\nb",
        "store.url=http://user:hunter2@localhost",
        "store.url=http://localhost:99999",
        "topics.dir=a/../b",
        "file.delim=",
        "timezone=Mars",
        "s3.compression.level=10",
        "s3.ssea.name=AES256 s3.sse.kms.key.id=k",
        "aws.access.key.id= aws.secret.access.key=hunter2",
        "s3.credentials.provider.class=com.example.Mine",
        "path.format=QQ partitioner.class=P:TimeBasedPartitioner partition.duration.ms=1",
    ] {
        let error = config(settings).err().expect(settings);
        assert!(
            settings.starts_with(&error.key) && !error.message.contains("hunter2"),
            "{error:?}"
        );
    }
}

#[test]
fn extra_values_end_no_object_but_another_field_does() {
    use connect_api::data::{EXTRA_FIELD, Field, Schema, SchemaAndValue, Struct, Type};
    let (world, mut records) = (World::new(), records(&["0"; 4]));
    let names = [&["a"][..], &["a", EXTRA_FIELD], &["a"], &["a", "b", EXTRA_FIELD]];
    for (it, names) in records.iter_mut().zip(names) {
        let fields = names.iter().map(|name| Field::new(*name, Schema::optional(Type::String)));
        let schema = Schema::required(Type::Struct(fields.collect()));
        it.record.value = SchemaAndValue::new(schema.clone(), Struct::new(schema, Vec::new()));
    }
    run(world.task("flush.size=9").put_at(&records, 0)).unwrap();
    let objects = Vec::from_iter(world.objects().into_values());
    assert_eq!(objects, ["{\"a\":null}\n{\"a\":null,\"_klamm_extra\":null}\n{\"a\":null}\n"]);
}
