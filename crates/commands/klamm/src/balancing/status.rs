//! `klamm cluster balance --status`: prints the balancer's stored state.

use std::io;

use balancer::{PastStep, State, Step};
use java::calendar::Moment;
use net::clock;
use serde_json::json;
use terminal::json_line::Object;
use terminal::measures::{bytes, count_of, join};
use terminal::output::{Cell, Column, Layout, Output, Table};

/// An executor stores its progress every few seconds, except while it measures the write rates.
const SILENCE_MS_MAX: i64 = 60_000;

pub(super) fn print(state: &State, out: &mut dyn Output) -> io::Result<()> {
    let (object, line) = progress(state);
    out.rows([object], || format!("{line}\n"))?;
    if state.progress.pending().0 > 0
        && clock::wall_ms() - state.progress.updated_ms > SILENCE_MS_MAX
    {
        let hint = "No executor has reported for a minute. On Apache Kafka, run the order's \
                    command again to continue.";
        super::say("warning", hint, out)?;
    }
    for (key, order) in &state.orders {
        let (task, is_complete) = (order.describe(*key), state.outcome(order).is_some());
        let outcome = state.progress.outcomes.get(&order.id).cloned().unwrap_or_default();
        let object = Object::new()
            .with("type", "order")
            .with("task", task.as_str())
            .with("isComplete", is_complete);
        let object =
            object.with("moveCount", outcome.move_count).with("copiedBytes", outcome.copied_bytes);
        out.rows([object.with("problems", outcome.problems.clone())], || {
            let word = if is_complete { "complete" } else { "open" };
            let (count, size) = (count_of(outcome.move_count, "move"), bytes(outcome.copied_bytes));
            let problems: String =
                outcome.problems.iter().flat_map(|problem| ["  ", problem, "\n"]).collect();
            format!("Order to {task}: {word}, after {count} and {size}.\n{problems}")
        })?;
    }
    let current = state.progress.steps.iter().map(current_row).collect();
    print_table(
        [Column::fitted("copiedBytes", "COPIED"), Column::fitted("bytes", "SIZE")],
        current,
        out,
    )?;
    let past = state.progress.history.iter().map(past_row).collect();
    print_table(
        [Column::fitted("endedMs", "ENDED (UTC)"), Column::fitted("failure", "RESULT")],
        past,
        out,
    )
}

/// Returns the balancer's overall progress, as an object and as a sentence.
pub(super) fn progress(state: &State) -> (Object, String) {
    let ((count, lacking), rate) = (state.progress.pending(), state.progress.bytes_per_second);
    let word = state.activity();
    let object =
        Object::new().with("type", "progress").with("state", word).with("pendingMoveCount", count);
    let object = object
        .with("pendingBytes", lacking)
        .with("throttleBytesPerSecond", (count > 0).then_some(rate));
    let line = match count {
        0 => format!("The balancer is {word}."),
        _ => format!(
            "The balancer is {word}: {} and {} to go, at up to {}/s.",
            count_of(count, "move"),
            bytes(lacking),
            bytes(rate)
        ),
    };
    (object, line)
}

fn print_table(last: [Column; 2], rows: Vec<Vec<Cell>>, out: &mut dyn Output) -> io::Result<()> {
    let columns = MOVE_COLUMNS.into_iter().chain(last).collect();
    if rows.is_empty() {
        Ok(())
    } else {
        out.table(&Table { layout: Layout::HEADED, columns, rows })
    }
}

/// The columns of [`move_cells`].
pub(super) const MOVE_COLUMNS: [Column; 6] = [
    Column::json_only("type"),
    Column::fitted("topic", "TOPIC").essential(),
    Column::fitted("partition", "PARTITION").essential(),
    Column::fitted("from", "FROM").essential(),
    Column::fitted("to", "TO").essential(),
    Column::fitted("reason", "REASON").essential(),
];

pub(super) fn move_cells(
    kind: &str,
    (topic, partition): (&str, i32),
    [from, to]: [&[i32]; 2],
    [reason, purpose]: [&str; 2],
) -> Vec<Cell> {
    let ids = |ids: &[i32]| Cell::with_text(json!(ids), join(ids));
    vec![
        Cell::of(kind),
        Cell::of(topic),
        Cell::of(partition),
        ids(from),
        ids(to),
        Cell::with_text(reason, purpose),
    ]
}

fn current_row(step: &Step) -> Vec<Cell> {
    let mut cells = move_cells(
        "current",
        (&step.topic, step.partition),
        [&step.from, &step.to],
        [&step.reason, &step.purpose],
    );
    cells.extend(
        [step.copied_bytes, step.total_bytes()].map(|size| Cell::with_text(size, bytes(size))),
    );
    cells
}

fn past_row(past: &PastStep) -> Vec<Cell> {
    let mut cells = move_cells(
        "past",
        (&past.topic, past.partition),
        [&past.from, &past.to],
        [&past.reason, &past.purpose],
    );
    let result =
        past.failure.as_ref().map_or_else(|| "complete".to_owned(), |it| format!("given up: {it}"));
    cells.push(Cell::with_text(past.ended_ms, Moment::at(past.ended_ms).to_string()));
    cells.push(Cell::with_text(past.failure.clone(), result));
    cells
}
