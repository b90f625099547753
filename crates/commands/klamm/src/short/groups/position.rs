//! The values of `klamm groups seek --to`.

use anyhow::{Context, Result, bail};
use client::TopicPartition;

use crate::short::moments::{self, Clock};

/// The word for a partition in which a group has no offset.
const NONE: &str = "none";
/// Linux limits one argument to 128 KiB, so a longer list is split.
const LIST_LENGTH_MAX: usize = 1000;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Position {
    Start,
    End,
    Time(i64),
    Offset(i64),
    /// A number of offsets after the group's current offset.
    Distance(i64),
    Listed(Vec<Listed>),
}

/// An offset that the user has given for one partition.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Listed {
    /// The option or the line of a file, for an error.
    pub(super) source: String,
    pub(super) partition: TopicPartition,
    pub(super) offset: Option<i64>,
}

impl Position {
    /// Reads all values of the option. Only lists can be repeated.
    pub(super) fn parse(texts: &[&str], clock: &Clock) -> Result<Self> {
        let text = match texts {
            [text] if !text.contains('=') => *text,
            _ => {
                let refusal = |text| format!("--to takes TOPIC:0=501,1=17 here, not `{text}`");
                let lists = texts.iter().map(|text| list(text).with_context(|| refusal(text)));
                return Ok(Self::Listed(
                    lists.collect::<Result<Vec<_>>>()?.into_iter().flatten().collect(),
                ));
            }
        };
        Ok(match (text, clock.moment_ms(text), text.parse()) {
            ("start", ..) => Self::Start,
            ("end", ..) => Self::End,
            (_, _, Ok(distance)) if text.starts_with(['+', '-']) => Self::Distance(distance),
            (_, Some(moment_ms), _) if !text.starts_with('+') => Self::Time(moment_ms),
            (_, _, Ok(offset)) => Self::Offset(offset),
            _ => bail!(
                "--to takes start, end, an offset, a distance such as +1, or a time {}, not \
                 `{text}`",
                moments::EXAMPLES
            ),
        })
    }
}

/// Formats offsets as values of `--to`. The partitions must be sorted.
pub(super) fn lists<'a>(
    offsets: impl Iterator<Item = (&'a TopicPartition, Option<i64>)>,
) -> Vec<String> {
    let offsets = Vec::from_iter(offsets);
    let topics = offsets.chunk_by(|(one, _), (other, _)| one.topic == other.topic);
    let lists = topics.flat_map(|topic| topic.chunks(LIST_LENGTH_MAX)).map(|chunk| {
        let entries = chunk.iter().map(|(partition, offset)| {
            let offset = offset.map_or(NONE.to_owned(), |offset| offset.to_string());
            format!("{}={offset}", partition.partition)
        });
        format!("{}:{}", chunk[0].0.topic, Vec::from_iter(entries).join(","))
    });
    lists.collect()
}

fn list(text: &str) -> Option<Vec<Listed>> {
    let (topic, entries) = text.split_once(':')?;
    let listed = entries.split(',').map(|entry| {
        let (index, offset) = entry.split_once('=')?;
        let offset = if offset == NONE { None } else { Some(offset.parse().ok()?) };
        let partition = TopicPartition::new(topic, index.parse().ok()?);
        Some(Listed { source: "--to".to_owned(), partition, offset })
    });
    listed.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(texts: &[&str]) -> Option<Position> {
        Position::parse(texts, &Clock::of_system()).ok()
    }

    #[test]
    fn a_sign_makes_a_number_a_distance() {
        assert_eq!(parse(&["501"]), Some(Position::Offset(501)));
        assert_eq!(parse(&["+1"]), Some(Position::Distance(1)));
        assert_eq!(parse(&["-100"]), Some(Position::Distance(-100)));
        assert_eq!(parse(&["1970-01-02"]), Some(Position::Time(86_400_000)));
        for wrong in [&["+2h"][..], &["start", "end"], &["t:0=x"], &["0=1"], &["t:0=1", "5"]] {
            assert_eq!(parse(wrong), None, "{wrong:?}");
        }
    }

    #[test]
    fn the_printed_lists_are_read_back() {
        let partitions = (0..2500).map(|index| TopicPartition::new("a", index));
        let partitions = Vec::from_iter(partitions.chain([TopicPartition::new("b", 0)]));
        let offsets = Vec::from_iter(partitions.iter().zip([Some(7), None].into_iter().cycle()));
        let lists = lists(offsets.iter().copied());
        assert_eq!((lists.len(), &*lists[3]), (4, "b:0=7"));
        let Some(Position::Listed(read)) = parse(&Vec::from_iter(lists.iter().map(String::as_str)))
        else {
            panic!("the lists are refused");
        };
        assert!(read.iter().map(|listed| (&listed.partition, listed.offset)).eq(offsets));
    }
}
