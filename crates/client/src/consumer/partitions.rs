//! The consumer's methods that inspect and move the positions of partitions. The methods for
//! committed offsets are in `commits`.

use std::collections::BTreeMap;
use std::future::poll_fn;
use std::task::Poll;

use protocol::{Collect, Uuid};
use tokio::time::{Instant, timeout};

use super::{Consumer, OffsetReset, timed_out};
use crate::error::{Error, ErrorKind, Result};
use crate::group::Partitions;
use crate::reader::{Lookup, Position, Reader, Start};
use crate::record::{OffsetAndMetadata, TopicPartition};
use crate::topics::validate_name;

/// The target of a seek.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SeekTo {
    /// The first record that is retained.
    Beginning,
    /// The offset after the last record, as of the next poll or [`Consumer::position`].
    End,
    /// This offset.
    Offset(i64),
    /// The first record with at least this timestamp in milliseconds since 1970, or the end.
    Timestamp(i64),
}

impl SeekTo {
    pub(super) fn start(self) -> Result<Start> {
        Ok(match self {
            Self::Beginning => Start::Lookup(Lookup::Beginning),
            Self::End => Start::Lookup(Lookup::End),
            Self::Offset(offset @ 0..) => Start::At(Position::at(offset)),
            Self::Timestamp(timestamp @ 0..) => Start::Lookup(Lookup::Timestamp(timestamp)),
            Self::Offset(_) | Self::Timestamp(_) => {
                let message = "seek offset or timestamp must not be a negative number";
                return Err(Error::new(ErrorKind::InvalidArgument, message));
            }
        })
    }
}

impl Consumer {
    /// The partitions that are assigned now.
    pub fn assignment(&self) -> Partitions {
        self.reader.positions.partitions().cloned().collect_set()
    }

    /// Moves the position of a partition, and discards its buffered records.
    ///
    /// # Errors
    /// If the partition is not assigned, or the target is negative.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// use klamm_client::consumer::SeekTo;
    ///
    /// for partition in consumer.assignment() {
    ///     consumer.seek(&partition, SeekTo::Beginning)?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn seek(&mut self, partition: &TopicPartition, to: SeekTo) -> Result<()> {
        self.check_assigned(partition)?;
        self.move_to(partition, to.start()?);
        Ok(())
    }

    /// Moves to a stored position, and verifies that it still belongs to the partition's log. By
    /// its leader epoch, a truncated log is continued where it diverges (KIP-320). By `topic_id`, a
    /// recreated topic is read according to `auto.offset.reset`. Both are logged, and are errors of
    /// a poll with `auto.offset.reset=none`.
    ///
    /// # Errors
    /// As [`Self::seek`].
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// for (partition, position) in consumer.positions() {
    ///     let topic_id = consumer.topic_id(&partition);
    ///     // Usually both are stored with the results, and used after a restart.
    ///     consumer.seek_validated(&partition, &position, topic_id)?;
    /// }
    /// # Ok(()) }
    /// ```
    pub fn seek_validated(
        &mut self,
        partition: &TopicPartition,
        to: &OffsetAndMetadata,
        topic_id: Option<Uuid>,
    ) -> Result<()> {
        self.check_assigned(partition)?;
        self.move_to(partition, validated_start(to)?);
        self.reader.positions.set_topic_id(partition, topic_id.unwrap_or_default());
        Ok(())
    }

    pub(super) fn move_to(&mut self, partition: &TopicPartition, start: Start) {
        match start {
            Start::At(to) => tracing::info!("Seeking to offset {} of {partition}", to.offset),
            Start::Lookup(lookup) => tracing::info!("Seeking to {lookup:?} of {partition}"),
        }
        self.reader.positions.seek(partition, start, Instant::now());
        if let Some(store) = self.group.as_ref().and_then(|group| group.offset_store.as_ref()) {
            store.on_seek(partition);
        }
    }

    /// The id of the topic that a partition's position and latest records belong to. None before
    /// its first fetch, or if the broker reports no ids. [`Self::seek_validated`] has an example.
    pub fn topic_id(&self, partition: &TopicPartition) -> Option<Uuid> {
        self.reader.positions.topic_id(partition)
    }

    /// Replaces `auto.offset.reset` for a partition, for as long as it is assigned.
    ///
    /// # Errors
    /// If the partition is not assigned.
    pub fn set_offset_reset(&mut self, partition: &TopicPartition, to: OffsetReset) -> Result<()> {
        self.check_assigned(partition)?;
        let reset = match to {
            OffsetReset::Earliest => Some(Lookup::Beginning),
            OffsetReset::Latest => Some(Lookup::End),
            OffsetReset::ByDuration(age) => Some(Lookup::Since(age)),
            OffsetReset::None => None,
        };
        self.reader.positions.set_reset(partition, reset);
        Ok(())
    }

    /// Stops returning records of these partitions until they are resumed or revoked. The consumer
    /// must still be polled to stay in its group.
    ///
    /// # Errors
    /// If a partition is not assigned. None is paused then.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.pause(&consumer.assignment())?;
    /// # Ok(()) }
    /// ```
    pub fn pause<'a>(
        &mut self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> Result<()> {
        self.set_paused(&Vec::from_iter(partitions), true)
    }

    /// Resumes paused partitions at their positions.
    ///
    /// # Errors
    /// If a partition is not assigned. None is resumed then.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// consumer.resume(&consumer.paused())?;
    /// # Ok(()) }
    /// ```
    pub fn resume<'a>(
        &mut self,
        partitions: impl IntoIterator<Item = &'a TopicPartition>,
    ) -> Result<()> {
        self.set_paused(&Vec::from_iter(partitions), false)
    }

    /// The partitions that are paused.
    pub fn paused(&self) -> Partitions {
        let positions = &self.reader.positions;
        positions.partitions().filter(|it| positions.is_paused(it)).cloned().collect_set()
    }

    /// The offset of the next record of a partition. If the partition has no position yet, this
    /// waits for its committed offset, its reset or its seek.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    /// If the partition is not assigned, a partition cannot be read, or `default.api.timeout.ms`
    /// elapses.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// for partition in consumer.assignment() {
    ///     println!("{partition} is at {}", consumer.position(&partition).await?);
    /// }
    /// # Ok(()) }
    /// ```
    pub async fn position(&mut self, partition: &TopicPartition) -> Result<i64> {
        self.check_assigned(partition)?;
        let limit = self.settings.api_timeout;
        let locating = poll_fn(|context| {
            if self.reader.positions.position(partition).is_none() {
                let _ = self.poll_reader(context, 0, &mut Vec::new(), Instant::now())?;
            }
            let position = self.reader.positions.position(partition);
            position.map_or(Poll::Pending, |position| Poll::Ready(Ok(position.offset)))
        });
        timeout(limit, locating).await.unwrap_or_else(|_| {
            let what = format!("the position for partition {partition} could be determined");
            Err(timed_out(limit, &what))
        })
    }

    /// The positions of all assigned partitions that have one: the offsets to commit once the
    /// returned records are processed.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// let mut offsets = consumer.positions();
    /// offsets.retain(|partition, _| partition.topic == "orders");
    /// consumer.commit(&offsets).await?;
    /// # Ok(()) }
    /// ```
    pub fn positions(&self) -> BTreeMap<TopicPartition, OffsetAndMetadata> {
        let positions = &self.reader.positions;
        let of = |it: &TopicPartition| Some((it.clone(), positions.position(it)?.into()));
        positions.partitions().filter_map(of).collect_map()
    }

    /// The distance from the position to the end of a partition as of its last fetch, without a
    /// request. None before the first fetch, or if the partition is not assigned.
    ///
    /// # Examples
    /// ```no_run
    /// # fn example(consumer: &klamm_client::Consumer) {
    /// let total: u64 = consumer.assignment().iter().filter_map(|it| consumer.lag(it)).sum();
    /// # }
    /// ```
    pub fn lag(&self, partition: &TopicPartition) -> Option<u64> {
        self.reader.positions.lag(partition)
    }

    /// The offset of the first retained record of each partition, assigned or not.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    /// If a topic is invalid or not authorized, or `default.api.timeout.ms` elapses, as it does for
    /// a partition that does not exist.
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// let offsets = consumer.beginning_offsets(&consumer.assignment()).await?;
    /// # Ok(()) }
    /// ```
    pub async fn beginning_offsets(
        &mut self,
        partitions: &Partitions,
    ) -> Result<BTreeMap<TopicPartition, i64>> {
        self.list_offsets(partitions, Lookup::Beginning).await
    }

    /// The high watermark of each partition, assigned or not. With `read_committed` it is the last
    /// stable offset.
    ///
    /// Cancel safe.
    ///
    /// # Errors
    /// As [`Self::beginning_offsets`].
    ///
    /// # Examples
    /// ```no_run
    /// # async fn example(consumer: &mut klamm_client::Consumer) -> klamm_client::Result<()> {
    /// let offsets = consumer.end_offsets(&consumer.assignment()).await?;
    /// # Ok(()) }
    /// ```
    pub async fn end_offsets(
        &mut self,
        partitions: &Partitions,
    ) -> Result<BTreeMap<TopicPartition, i64>> {
        self.list_offsets(partitions, Lookup::End).await
    }

    /// Seeks in a separate reader, whose partitions are paused so that it fetches nothing.
    fn list_offsets(
        &self,
        partitions: &Partitions,
        lookup: Lookup,
    ) -> impl Future<Output = Result<BTreeMap<TopicPartition, i64>>> + use<> {
        let checked = partitions.iter().try_for_each(|partition| validate_name(&partition.topic));
        let mut reader = Reader::new(&self.cluster, self.settings.reader.clone());
        let (limit, now) = (self.settings.api_timeout, Instant::now());
        reader.positions.assign(partitions, now);
        for partition in partitions {
            reader.positions.set_paused(partition, true);
            reader.positions.seek(partition, Start::Lookup(lookup), now);
        }
        let listing = poll_fn(move |context| {
            let _ = reader.poll_records(context, 0, &mut Vec::new(), Instant::now())?;
            let positions = &reader.positions;
            let of = |it: &TopicPartition| Some((it.clone(), positions.position(it)?.offset));
            let offsets: Option<_> = positions.partitions().map(of).collect();
            offsets.map_or(Poll::Pending, |offsets| Poll::Ready(Ok(offsets)))
        });
        async move {
            checked?;
            let listed = timeout(limit, listing).await;
            listed.unwrap_or_else(|_| Err(timed_out(limit, "the offsets could be listed")))
        }
    }

    fn set_paused(&mut self, partitions: &[&TopicPartition], is_paused: bool) -> Result<()> {
        partitions.iter().try_for_each(|partition| self.check_assigned(partition))?;
        for partition in partitions {
            self.reader.positions.set_paused(partition, is_paused);
        }
        Ok(())
    }

    fn check_assigned(&self, partition: &TopicPartition) -> Result<()> {
        if self.reader.positions.is_assigned(partition) {
            return Ok(());
        }
        Err(not_assigned(partition))
    }
}

pub(super) fn validated_start(position: &OffsetAndMetadata) -> Result<Start> {
    SeekTo::Offset(position.offset).start().map(|_| Start::At(position.into()))
}

pub(super) fn not_assigned(partition: &TopicPartition) -> Error {
    Error::new(ErrorKind::IllegalState, format!("No current assignment for partition {partition}"))
}
