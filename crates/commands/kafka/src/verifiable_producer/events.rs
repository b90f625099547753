//! The events of the tool, one line of JSON each, in the format that test harnesses read.

use client::exception::Exception;
use client::producer::RecordMetadata;
use java::number as java_number;
use terminal::json_line::Object;

use crate::support::json_fields::JsonFields;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Sent {
    pub(super) key: Option<String>,
    pub(super) value: String,
}

#[derive(Debug, Default)]
pub(super) struct Totals {
    pub(super) sent: u64,
    pub(super) acknowledged: u64,
}

pub(super) fn startup_complete() -> Object {
    Object::event("startup_complete")
}

pub(super) fn shutdown_complete() -> Object {
    Object::event("shutdown_complete")
}

pub(super) fn send_success(sent: &Sent, topic: &str, written: RecordMetadata) -> String {
    of_record("producer_send_success", sent)
        .with("offset", written.offset)
        .with("topic", topic)
        .with("partition", written.partition)
        .finish()
}

pub(super) fn send_error(sent: &Sent, topic: &str, exception: &Exception) -> String {
    let class = format!("class {}", exception.qualified_class());
    of_record("producer_send_error", sent)
        .with("exception", class)
        .with("message", exception.message.as_str())
        .with("topic", topic)
        .finish()
}

pub(super) fn tool_data(totals: &Totals, throughput: i32, elapsed_ms: i64) -> Object {
    let average = 1000.0 * (totals.acknowledged as f64 / elapsed_ms.max(1) as f64);
    Object::event("tool_data")
        .with("sent", totals.sent)
        .with("acked", totals.acknowledged)
        .with("target_throughput", throughput)
        .with_json("avg_throughput", &java_number::double(average))
}

fn of_record(name: &str, sent: &Sent) -> Object {
    let event = Object::event(name).with("key", sent.key.as_deref());
    event.with("value", sent.value.as_str())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the text of an event after its timestamp.
    fn untimed(event: &str) -> &str {
        let (time, rest) = event.split_once(',').unwrap();
        assert!(time.starts_with("{\"timestamp\":1"), "{event}");
        rest
    }

    #[test]
    fn fields_stand_as_kafkas_tool_writes_them() {
        let sent = Sent { key: None, value: "7.0".to_owned() };
        let exception = Exception { class: "TimeoutException", message: "late".to_owned() };
        assert_eq!(
            untimed(&send_error(&sent, "t", &exception)),
            [
                r#""name":"producer_send_error","key":null,"value":"7.0","exception":"#,
                r#""class org.apache.kafka.common.errors.TimeoutException","#,
                r#""message":"late","topic":"t"}"#,
            ]
            .concat()
        );
        let totals = Totals { sent: 3, acknowledged: 2 };
        assert_eq!(
            untimed(&tool_data(&totals, -1, 500).finish()),
            r#""name":"tool_data","sent":3,"acked":2,"target_throughput":-1,"avg_throughput":4.0}"#
        );
    }
}
