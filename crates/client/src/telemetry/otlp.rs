//! Encodes metrics as the protobuf message `MetricsData` of the OpenTelemetry protocol. The numbers
//! in the code are protobuf field numbers.

use protocol::wire::Writer;

use crate::metrics::Metric;

/// The time since the last push, in nanoseconds since 1970.
#[derive(Debug, Clone, Copy)]
pub(super) struct Period {
    pub(super) start_ns: u64,
    pub(super) end_ns: u64,
    /// Whether totals cover only this period, instead of the lifetime of the client.
    pub(super) is_delta: bool,
}

/// The ways in which a field is written.
const VARINT: u32 = 0;
const FIXED_64: u32 = 1;
const LENGTH_DELIMITED: u32 = 2;

/// Aggregation temporalities.
const DELTA: u32 = 1;
const CUMULATIVE: u32 = 2;

/// Encodes metrics with their full names.
pub(super) fn encode(metrics: &[(String, Metric)], period: Period) -> Vec<u8> {
    let scope = message(|scope| {
        for (name, metric) in metrics {
            put(scope, 2, &encode_metric(name, metric, period));
        }
    });
    let resource = message(|resource| put(resource, 2, &scope));
    message(|data| put(data, 1, &resource))
}

fn encode_metric(name: &str, metric: &Metric, period: Period) -> Vec<u8> {
    let point = message(|point| {
        put_fixed(point, 2, period.start_ns);
        put_fixed(point, 3, period.end_ns);
        put_fixed(point, 4, metric.value.to_bits());
        if let Some(topic) = &metric.topic {
            let text = message(|value| put(value, 1, topic.as_bytes()));
            let attribute = message(|attribute| {
                put(attribute, 1, b"topic");
                put(attribute, 2, &text);
            });
            put(point, 7, &attribute);
        }
    });
    message(|metric_message| {
        put(metric_message, 1, name.as_bytes());
        match metric.is_total() {
            false => put(metric_message, 5, &message(|gauge| put(gauge, 1, &point))),
            true => {
                let sum = message(|sum| {
                    put(sum, 1, &point);
                    put_number(sum, 2, if period.is_delta { DELTA } else { CUMULATIVE });
                    // It never sinks.
                    put_number(sum, 3, 1);
                });
                put(metric_message, 7, &sum);
            }
        }
    })
}

fn message(fields: impl FnOnce(&mut Writer)) -> Vec<u8> {
    let mut writer = Writer::new();
    fields(&mut writer);
    writer.into_parts().0
}

/// Writes a field that is a text or a message.
fn put(writer: &mut Writer, field: u32, bytes: &[u8]) {
    writer.put_unsigned_varint(field << 3 | LENGTH_DELIMITED);
    writer.put_unsigned_varint(bytes.len() as u32);
    writer.put(bytes);
}

fn put_fixed(writer: &mut Writer, field: u32, value: u64) {
    writer.put_unsigned_varint(field << 3 | FIXED_64);
    writer.put(&value.to_le_bytes());
}

fn put_number(writer: &mut Writer, field: u32, value: u32) {
    writer.put_unsigned_varint(field << 3 | VARINT);
    writer.put_unsigned_varint(value);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_total_and_a_gauge_are_written_as_protobuf_has_them() {
        let period = Period { start_ns: 1, end_ns: 2, is_delta: true };
        let gauge = Metric { group: "g", name: "size", topic: None, value: 1.0 };
        let total = Metric { name: "x-total", topic: Some("t".to_owned()), ..gauge.clone() };
        let fixed = |field: u8, value: u64| [&[field << 3 | 1][..], &value.to_le_bytes()].concat();
        let field =
            |field: u8, bytes: &[u8]| [&[field << 3 | 2, bytes.len() as u8], bytes].concat();
        let times = [fixed(2, 1), fixed(3, 2)].concat();
        let topic = [field(1, b"topic"), field(2, &field(1, b"t"))].concat();
        let times = [times, fixed(4, 1_f64.to_bits())].concat();
        let point = [times.clone(), field(7, &topic)].concat();
        let sum = [field(1, &point), vec![2 << 3, 1, 3 << 3, 1]].concat();
        let total_message = [field(1, b"a"), field(7, &sum)].concat();
        let gauge_message = [field(1, b"b"), field(5, &field(1, &times))].concat();
        let scope = [field(2, &total_message), field(2, &gauge_message)].concat();
        let encoded = encode(&[("a".to_owned(), total), ("b".to_owned(), gauge)], period);
        assert_eq!(encoded[2..], field(2, &scope));
        assert_eq!(encoded[0], 1 << 3 | 2);
    }
}
