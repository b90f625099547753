//! Keeps the restore notes of a led partition current, as `tier::notes` defines them.
//!
//! Invariants:
//! - No upload depends on a note. A failed note is a finding, and is retried.
//! - Only the owner of the objects notes deleted records, so that a copy of the cluster cannot hide
//!   the original's records from a restore.

use partitions::LocalPartition;
use protocol::sync::lock;
use storage::directories::TopicIdPartition;
use tier::deletion::Deletion;
use tier::notes::RestoreNote;
use tier::{Layout, PartitionName};

use super::gauges::Operation;
use super::upkeep::TieredPartition;
use super::{RemoteLog, TierError, name_of};

impl RemoteLog {
    /// Returns false, since it leaves nothing to do.
    pub(super) async fn keep_note(
        &self,
        partition: &LocalPartition,
        tiered: &TieredPartition,
    ) -> Result<bool, TierError> {
        let (name, epoch) = (name_of(partition), partition.leader_epoch());
        let Some(needed) = self.needed_note(partition)? else { return Ok(false) };
        // Another leader may have removed the note meanwhile, so the epoch must be the same.
        if lock(&tiered.note).is_some_and(|(known, note)| known == epoch && note.covers(needed)) {
            return Ok(false);
        }
        let written = self.write_note(&name, needed).await;
        self.note_outcome(&name, Operation::Note, written.as_ref().map(|_| 0));
        *lock(&tiered.note) = written?.map(|note| (epoch, note));
        Ok(false)
    }

    /// Removes the notes of a partition if `deletion` has taken its last segments.
    pub(super) async fn remove_last_notes(
        &self,
        name: &PartitionName,
        deletion: &Deletion,
    ) -> Result<(), TierError> {
        let id = TopicIdPartition { topic_id: name.topic_id, partition: name.partition };
        let is_last = {
            let state = self.topic.read();
            let segments = state.metadata.get(name.topic_id, name.partition);
            segments.is_some_and(|segments| deletion.takes_all(segments))
        };
        if !is_last || *self.layout() == Layout::LocalTieredStorage {
            return Ok(());
        }
        let tiered = lock(&self.tiered).get(&id).cloned();
        tiered.inspect(|tiered| *lock(&tiered.note) = None);
        let notes = self.bucket.notes(self.layout(), name).await?;
        self.bucket.delete(&deletion.of_last_notes(self.layout(), name, &notes)).await
    }

    fn needed_note(&self, partition: &LocalPartition) -> Result<Option<RestoreNote>, TierError> {
        let published = self.parts.metadata.current();
        let topic = published.image.topics().by_id(partition.id().topic_id);
        let Some(topic) = topic.filter(|_| *self.layout() != Layout::LocalTieredStorage) else {
            return Ok(None);
        };
        let (start, count) = (partition.log().log_start_offset(), topic.partitions.len() as i32);
        Ok(self.topic.with(partition, |segments| RestoreNote::of(segments, start, count))?)
    }

    /// Returns the note in the store that covers `needed`, or `None` if this cluster may not write
    /// the note.
    async fn write_note(
        &self,
        name: &PartitionName,
        needed: RestoreNote,
    ) -> Result<Option<RestoreNote>, TierError> {
        let needs_renewal = lock(&self.owner.ownership).needs_renewal(self.time());
        if needs_renewal && needed.start.0 > 0 {
            self.renew_marker().await?;
        }
        if lock(&self.owner.ownership).is_contested() {
            return Ok(None);
        }
        let _permit =
            self.unless_ended(self.deleters.enter(self.settings().deletion_count_max)).await?;
        let (layout, notes) = (self.layout(), self.bucket.notes(self.layout(), name).await?);
        if let Some(note) = notes.iter().find(|note| note.covers(needed)) {
            return Ok(Some(*note));
        }
        self.bucket.replace(&layout.note_key(name, needed), Vec::new(), None).await?;
        let covered = Vec::from_iter(notes.into_iter().filter(|note| needed.covers(*note)));
        let ownership = lock(&self.owner.ownership).clone();
        let deletion = Deletion::of_covered_notes(layout, name, &covered, &ownership, self.time());
        // A write-once store may refuse. The next note tries again, and the old ones do no harm.
        let _ = self.bucket.delete(&deletion).await;
        Ok(Some(needed))
    }
}
