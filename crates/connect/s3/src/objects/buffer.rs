//! The unpublished chunks of all partitions of a task.
//!
//! Invariants:
//! - A rejected record leaves no bytes in any object.
//! - The chunks of a partition are published in order, one at a time.
//! - The records of an inherited extent form one chunk, whatever the clock and the limits are.
//! - A leader change ends no chunk, so a replay yields the objects that another sink has left.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use connect_api::sink::{Commits, SinkRecord};
use connect_api::{Origin, Parts, Result, TopicPartition, Uuid};

use super::body::Body;
use super::chunk::{Chunk, Object, Progress, Rotation};
use super::encoder::{Encoder, Output};
use super::extent::Extent;
use super::naming::Naming;

pub(crate) struct Buffer {
    encoder: Encoder,
    naming: Naming,
    rotation: Rotation,
    /// By index and topic, because indexes compare faster.
    partitions: BTreeMap<(i32, Arc<str>), Partition>,
    /// The directory of the latest record.
    directory: String,
}

#[derive(Default)]
struct Partition {
    topic_id: Option<Uuid>,
    /// The chunk that a former task may have published, until this task has published one.
    inherited: Option<Extent>,
    closed: VecDeque<(Extent, Vec<Object>)>,
    /// Whether an object of the first closed chunk has been published.
    is_partly_published: bool,
    open: Option<Chunk>,
}

impl Buffer {
    pub(crate) const fn new(encoder: Encoder, naming: Naming, rotation: Rotation) -> Self {
        Self { encoder, naming, rotation, partitions: BTreeMap::new(), directory: String::new() }
    }

    /// Takes over the extents in the commits of newly assigned partitions.
    pub(crate) fn inherit(&mut self, commits: &Commits) {
        for (partition, commit) in commits {
            self.partition(partition).inherited = Extent::of_commit(commit);
        }
    }

    /// Notes the topic of a partition's records. The worker closes the partition before it changes.
    pub(crate) fn set_topic_id(&mut self, origin: &Origin, topic_id: Option<Uuid>) {
        let key = (origin.partition, Arc::clone(&origin.topic));
        let partition = self.partitions.entry(key).or_default();
        partition.topic_id = topic_id.or(partition.topic_id);
    }

    /// # Errors
    /// When the record can never be written.
    pub(crate) fn append(
        &mut self,
        sink_record: &SinkRecord,
        leader_epoch: Option<i32>,
        now_ms: i64,
    ) -> Result<()> {
        let Self { encoder, naming, rotation, partitions, directory } = self;
        let SinkRecord { record, origin } = sink_record;
        if !encoder.encode(record)? {
            return Ok(());
        }
        let partition =
            partitions.entry((origin.partition, Arc::clone(&origin.topic))).or_default();
        partition.reach(origin.offset);
        let inherited = partition.inherited.filter(|extent| extent.contains(origin.offset));
        let now_ms = inherited.map_or(now_ms, |extent| extent.start_ms);
        let (has_value, schema) = (!record.value.value.is_null(), record.value.schema.as_ref());
        let time_ms =
            has_value.then(|| rotation.time_source.time_ms(record, now_ms)).transpose()?;
        directory.clear();
        naming.write_directory(directory, sink_record, time_ms)?;

        if let (Some(chunk), Some(time_ms)) = (&partition.open, time_ms)
            && !chunk.is_inherited
            && chunk.ends_before(rotation, directory, time_ms, schema)
        {
            partition.close();
        }
        let chunk = partition.open.get_or_insert_with(|| match inherited {
            Some(extent) => Chunk::inherit(extent, rotation),
            None => Chunk::new(origin.offset, rotation, now_ms),
        });
        let objects = match chunk.directories.get_mut(directory) {
            Some(objects) => objects,
            None => {
                let create = |output: &Output| {
                    let path = naming.path(directory, origin, &output.suffix)?;
                    Ok(Object::new(path, Body::new(encoder.body), partition.topic_id))
                };
                let objects = encoder.outputs.iter().map(create).collect::<Result<_>>()?;
                chunk.directories.entry(directory.clone()).or_insert(objects)
            }
        };
        for (object, output) in objects.iter_mut().zip(&encoder.outputs) {
            object.body.append(&output.encoded);
            object.lineage.add_record(origin.offset, leader_epoch);
        }
        chunk.last_record = leader_epoch.map(|it| (origin.offset, it)).or(chunk.last_record);
        if chunk.first_value.is_none() {
            chunk.first_value = time_ms.map(|time_ms| (time_ms, schema.cloned()));
        }
        if chunk.count(origin.offset, rotation) {
            partition.close();
        }
        Ok(())
    }

    /// Closes the chunks that are due, and then the largest ones until the others fit in memory.
    pub(crate) fn rotate(&mut self, now_ms: i64) {
        let mut open = Vec::new();
        for partition in self.partitions.values_mut() {
            match &partition.open {
                Some(chunk) if chunk.is_due(&self.rotation, now_ms) => partition.close(),
                Some(chunk) if !chunk.is_inherited => open.push((chunk.memory_bytes(), partition)),
                _ => {}
            }
        }
        open.sort_unstable_by_key(|(bytes, _)| *bytes);
        let mut total_bytes = 0;
        for (bytes, partition) in open {
            total_bytes += bytes;
            if total_bytes > self.rotation.memory_bytes_max {
                partition.close();
            }
        }
    }

    /// The extents to commit before the task fails. A chunk of which the bucket certainly has
    /// nothing is marked, so that a successor takes no existing object for its upload.
    pub(crate) fn last_commits(&mut self) -> Commits {
        for partition in self.partitions.values_mut() {
            partition.drop_published();
            let is_sent = |it: &Object| it.may_be_uploaded || it.progress == Progress::Published;
            if let Some((extent, objects)) = partition.closed.front_mut() {
                extent.is_taken |= !partition.is_partly_published && !objects.iter().any(is_sent);
            }
        }
        self.publishable(usize::MAX).0
    }

    /// The next objects to publish, and the extents that must be committed before.
    pub(crate) fn publishable(&mut self, count_max: usize) -> (Commits, Vec<&mut Object>) {
        let (mut commits, mut selected) = (Commits::new(), Vec::new());
        for ((index, topic), partition) in &mut self.partitions {
            partition.drop_published();
            let room = count_max - selected.len();
            if let Some((extent, objects)) = partition.closed.front_mut().filter(|_| room > 0) {
                extent.is_taken |= objects.iter().any(|it| it.progress == Progress::Taken);
                commits.insert(
                    TopicPartition { topic: topic.to_string(), partition: *index },
                    extent.to_commit(),
                );
                selected.extend(
                    objects
                        .iter_mut()
                        .rev()
                        .filter(|it| it.progress != Progress::Published)
                        .take(room),
                );
            }
        }
        (commits, selected)
    }

    /// Objects with full parts, which are invisible in the store and so need no commit.
    pub(crate) fn with_full_parts(&mut self) -> impl Iterator<Item = &mut Object> {
        let chunks = self.partitions.values_mut().filter_map(|it| it.open.as_mut());
        let objects = chunks.flat_map(|chunk| chunk.directories.values_mut().flatten());
        objects.filter(|object| !object.body.parts.is_empty())
    }

    /// Forgets the selected partitions, and returns their objects.
    pub(crate) fn remove(&mut self, is_selected: impl Fn(&TopicPartition) -> bool) -> Vec<Object> {
        let removed = self.partitions.extract_if(.., |(index, topic), _| {
            is_selected(&TopicPartition { topic: topic.to_string(), partition: *index })
        });
        removed.flat_map(|(_, partition)| partition.into_objects()).collect()
    }

    /// The offset below which all is published, if the records before `current` were passed.
    /// `None` if a commit would erase an inherited extent.
    pub(crate) fn committable(&mut self, partition: &TopicPartition, current: i64) -> Option<i64> {
        let partition = self.partition(partition);
        partition.reach(current);
        let Partition { inherited, closed, open, .. } = partition;
        let oldest =
            closed.front().map(|(extent, _)| *extent).or(open.as_ref().map(|it| it.extent));
        let offset = oldest.map_or(current, |extent| extent.first_offset);
        inherited.is_none_or(|extent| !extent.contains(offset)).then_some(offset)
    }

    fn partition(&mut self, partition: &TopicPartition) -> &mut Partition {
        self.partitions.entry((partition.partition, partition.topic.as_str().into())).or_default()
    }

    pub(crate) fn inspects(&self) -> Parts {
        self.encoder.inspects()
    }
}

impl Partition {
    fn into_objects(self) -> impl Iterator<Item = Object> {
        let open = self.open.into_iter().flat_map(|it| it.directories.into_values().flatten());
        self.closed.into_iter().flat_map(|(_, objects)| objects).chain(open)
    }

    /// Closes an inherited chunk whose last record has not come again, as after compaction.
    fn reach(&mut self, offset: i64) {
        if self.open.as_ref().is_some_and(|it| it.is_inherited && !it.extent.contains(offset)) {
            self.close();
        }
    }

    fn close(&mut self) {
        if let Some(mut chunk) = self.open.take() {
            let may_be_uploaded = chunk.is_inherited && chunk.extent.covers(chunk.last_record);
            if !chunk.is_inherited {
                chunk.extent.last_epoch = chunk.last_record.map(|(_, epoch)| epoch);
            }
            let mut objects: Vec<_> = chunk.directories.into_values().flatten().collect();
            for object in &mut objects {
                object.body.finish();
                object.may_be_uploaded = may_be_uploaded;
                if let Some(last_record) = chunk.last_record {
                    object.lineage.close(last_record);
                }
            }
            self.closed.push_back((chunk.extent, objects));
        }
    }

    /// The objects of a chunk are published from the last to the first.
    fn drop_published(&mut self) {
        while let Some((_, objects)) = self.closed.front_mut() {
            while objects.pop_if(|object| object.progress == Progress::Published).is_some() {
                self.is_partly_published = true;
            }
            if !objects.is_empty() {
                return;
            }
            self.closed.pop_front();
            (self.inherited, self.is_partly_published) = (None, false);
        }
    }
}
