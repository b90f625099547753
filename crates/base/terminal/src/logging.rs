//! The log of a server: lines on standard output as Kafka's server writes them,
//! `[2026-11-20 16:53:04,211Z] INFO message (where)`, or as JSON. Times are UTC, which the `Z`
//! says; Kafka writes local time without its zone.
//!
//! `KLAMM_LOG` says how much at first: `debug`, or levels for parts as in `info,broker=debug`.
//!
//! Invariant: an event is one line, whatever its message and its fields contain.

use std::fmt;
use std::io;
use std::time::{SystemTime, UNIX_EPOCH};

use anyhow::{Result, anyhow};
use java::calendar::Moment;
use security::log_line::escape;
use tracing::field::{Field, Visit};
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::filter::Targets;
use tracing_subscriber::fmt::format::{FormatEvent, FormatFields, Writer};
use tracing_subscriber::fmt::{FmtContext, MakeWriter};
use tracing_subscriber::layer::{Filter, SubscriberExt};
use tracing_subscriber::registry::LookupSpan;
use tracing_subscriber::util::SubscriberInitExt;
use tracing_subscriber::{Layer, Registry};

use crate::json_line::Object;
use crate::{Style, shows_colors};

/// The environment variable with the initial levels.
pub const VARIABLE: &str = "KLAMM_LOG";

/// Lines as Kafka's server writes them, or objects.
struct Lines {
    is_json: bool,
    audit_logger: Option<&'static str>,
    /// Whether levels that need attention stand out.
    shows_colors: bool,
}

/// Adds the text fields of an event to its JSON object.
struct Members<'a>(&'a mut Object);

impl Visit for Members<'_> {
    fn record_str(&mut self, field: &Field, value: &str) {
        *self.0 = std::mem::take(self.0).with(field.name(), value);
    }

    fn record_debug(&mut self, _: &Field, _: &dyn fmt::Debug) {}
}

/// Makes this the log of the process. In JSON, the text fields of the events of `audit_logger` are
/// also members of their objects.
///
/// # Errors
/// When there is a log already.
pub fn install(
    filter: impl Filter<Registry> + Send + Sync + 'static,
    is_json: bool,
    audit_logger: Option<&'static str>,
) -> Result<()> {
    let shows_colors = shows_colors(&io::stdout());
    let lines = Lines { is_json, audit_logger, shows_colors };
    subscriber(filter, lines, io::stdout).try_init().map_err(|error| anyhow!("begin log: {error}"))
}

/// Logs the warnings of these targets to standard error, unless the process has a log already.
pub fn install_warnings(targets: &[&str]) {
    let filter = Targets::new().with_targets(targets.iter().map(|target| (*target, Level::WARN)));
    let lines =
        Lines { is_json: false, audit_logger: None, shows_colors: shows_colors(&io::stderr()) };
    let _ = subscriber(filter, lines, io::stderr).try_init();
}

/// The levels for this value of [`VARIABLE`].
///
/// # Errors
/// When it is not a list of levels.
pub fn targets(value: Option<&str>) -> Result<Targets> {
    let text = value.unwrap_or("info");
    text.parse().map_err(|error| anyhow!("read {VARIABLE} `{text}`: {error}"))
}

fn subscriber(
    filter: impl Filter<Registry> + Send + Sync + 'static,
    lines: Lines,
    writer: impl for<'w> MakeWriter<'w> + Send + Sync + 'static,
) -> impl Subscriber + Send + Sync {
    let layer =
        tracing_subscriber::fmt::layer().with_ansi(false).with_writer(writer).event_format(lines);
    tracing_subscriber::registry().with(layer.with_filter(filter))
}

impl<S, N> FormatEvent<S, N> for Lines
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
{
    fn format_event(
        &self,
        context: &FmtContext<'_, S, N>,
        mut writer: Writer<'_>,
        event: &Event<'_>,
    ) -> fmt::Result {
        let since = SystemTime::now().duration_since(UNIX_EPOCH);
        let wall_ms = since.unwrap_or_default().as_millis() as u64;
        let metadata = event.metadata();
        let logger = metadata.target();
        let mut message = String::new();
        context.format_fields(Writer::new(&mut message), event)?;
        if self.is_json {
            let mut object = Object::new()
                .with("timestamp", wall_ms)
                .with("level", metadata.level().as_str())
                .with("message", message)
                .with("logger", logger);
            if Some(metadata.target()) == self.audit_logger {
                event.record(&mut Members(&mut object));
            }
            return writeln!(writer, "{}", escape(&object.finish()));
        }
        write_time(&mut writer, wall_ms)?;
        let level = metadata.level().as_str();
        match style(metadata.level()).filter(|_| self.shows_colors) {
            Some(style) => write!(writer, " {} ", style.paint(level))?,
            None => write!(writer, " {level} ")?,
        }
        writeln!(writer, "{} ({logger})", escape(&message))
    }
}

const fn style(level: &Level) -> Option<Style> {
    match *level {
        Level::ERROR => Some(Style::Failure),
        Level::WARN => Some(Style::Warning),
        _ => None,
    }
}

/// Writes `[2026-11-20 16:53:04,211Z]`.
fn write_time(writer: &mut impl fmt::Write, wall_ms: u64) -> fmt::Result {
    let moment = Moment::at(wall_ms.cast_signed());
    write!(writer, "[{moment},{:03}Z]", moment.ms)
}

#[cfg(test)]
mod tests {
    use std::sync::{Arc, Mutex};

    use super::*;

    const AUDIT_LOGGER: &str = "kafka.authorizer.logger";

    #[test]
    fn times_are_written_as_kafka_writes_them() {
        let check = |wall_ms, expected: &str| {
            let mut text = String::new();
            write_time(&mut text, wall_ms).unwrap();
            assert_eq!(text, expected);
        };
        check(0, "[1970-01-01 00:00:00,000Z]");
        check(951_782_399_999, "[2000-02-28 23:59:59,999Z]");
        check(951_868_799_000, "[2000-02-29 23:59:59,000Z]");
        check(951_868_800_000, "[2000-03-01 00:00:00,000Z]");
        check(1_795_193_584_211, "[2026-11-20 16:53:04,211Z]");
        check(4_107_542_400_000, "[2100-03-01 00:00:00,000Z]");
    }

    #[derive(Clone, Default)]
    struct Memory(Arc<Mutex<Vec<u8>>>);

    impl io::Write for Memory {
        fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
            self.0.lock().unwrap().write(bytes)
        }

        fn flush(&mut self) -> io::Result<()> {
            Ok(())
        }
    }

    /// The lines of a log in this form, without the times.
    fn log_text_as(is_json: bool, variable: Option<&str>) -> String {
        let memory = Memory::default();
        let writer = memory.clone();
        let lines = Lines { is_json, audit_logger: None, shows_colors: false };
        let subscriber = subscriber(targets(variable).unwrap(), lines, move || writer.clone());
        tracing::subscriber::with_default(subscriber, || {
            tracing::warn!(target: "broker::part", port = 9092, "has begun");
            tracing::debug!(target: "broker::part", "is detailed");
            tracing::info!(target: "net", "is usual");
        });
        let bytes = memory.0.lock().unwrap().clone();
        let text = String::from_utf8(bytes).unwrap();
        let behind_time = if is_json { "," } else { "] " };
        let lines = text.lines();
        let lines = lines.map(|line| line.split_once(behind_time).unwrap().1);
        lines.collect::<Vec<_>>().join("\n")
    }

    fn log_text(variable: Option<&str>) -> String {
        log_text_as(false, variable)
    }

    #[test]
    fn a_line_has_level_message_fields_and_origin() {
        let expected = "WARN has begun port=9092 (broker::part)\nINFO is usual (net)";
        assert_eq!(log_text(None), expected);
    }

    #[test]
    fn in_json_each_line_is_an_object() {
        let expected = "\"level\":\"WARN\",\"message\":\"has begun port=9092\",\
                        \"logger\":\"broker::part\"}\n\
                        \"level\":\"INFO\",\"message\":\"is usual\",\"logger\":\"net\"}";
        assert_eq!(log_text_as(true, None), expected);
    }

    /// The text and the JSON of the events that `log` writes.
    fn in_both_forms(log: impl Fn()) -> [String; 2] {
        [false, true].map(|is_json| {
            let memory = Memory::default();
            let writer = memory.clone();
            let lines = Lines { is_json, audit_logger: Some(AUDIT_LOGGER), shows_colors: false };
            let subscriber = subscriber(targets(None).unwrap(), lines, move || writer.clone());
            tracing::subscriber::with_default(subscriber, &log);
            String::from_utf8(memory.0.lock().unwrap().clone()).unwrap()
        })
    }

    #[test]
    fn a_name_in_the_audit_log_is_escaped_once_and_is_a_member_in_json() {
        let [text, json] =
            in_both_forms(|| tracing::info!(target: AUDIT_LOGGER, resource = "a\n\"b", "denied"));
        assert!(text.trim_end().ends_with(r#"denied resource="a\n\"b" (kafka.authorizer.logger)"#));
        assert!(json.trim_end().ends_with(r#"authorizer.logger","resource":"a\n\"b"}"#), "{json}");
    }

    #[test]
    fn line_breaks_in_a_message_or_an_unquoted_field_are_escaped() {
        let id = "a\r\nb\u{2028}c";
        for line in in_both_forms(|| tracing::info!(target: "net", %id, "close {id}")) {
            assert!(line.contains(r"close a\r\nb\u2028c id=a\r\nb\u2028c"), "{line}");
        }
    }

    #[test]
    fn levels_are_for_all_or_for_parts() {
        assert_eq!(log_text(Some("debug")).lines().count(), 3);
        let of_parts = log_text(Some("error,broker=debug"));
        assert!(of_parts.ends_with("\nDEBUG is detailed (broker::part)"), "{of_parts}");
        assert_eq!(log_text(Some("off")), "");
        let error = targets(Some("broker=loud")).unwrap_err().to_string();
        assert!(error.starts_with("read KLAMM_LOG `broker=loud`: "), "{error}");
    }
}
