//! Frames: four bytes of size, then as many bytes.
//!
//! Not the job of this module: the contents of a frame, and timeouts.
//!
//! Invariants:
//! - The buffer of a frame has room for four times the bytes received, and from the start for a
//!   minimum, or for four times the frame before it, up to a bound; the size field only limits its
//!   growth.
//! - Dropping a future of [`FrameReader`] loses no byte.
//! - A frame that is charged on a share as well waits for that first. Only the one that may exceed
//!   the budget waits for neither, so there is always one that can be received to its end.

use crate::byte_budget::Allotment;
use crate::frame_budget::FrameBudget;
use crate::read_ahead::ReadAhead;
use std::io;
use thiserror::Error;
use tokio::io::{AsyncRead, AsyncReadExt};

/// Room for a frame of which nothing was received yet.
const FIRST_ROOM_BYTES: usize = 4096;
const GROWTH: usize = 4;
/// The most room that the next frame of a peer gets at once after a large one: a producer's frames
/// are alike, and each growth costs a copy and more, smaller reads.
const EARNED_ROOM_BYTES_MAX: usize = 4 << 20;
/// Nor does a size field reserve more than this part of the budget.
const EARNED_ROOM_BUDGET_DIVISOR: usize = 16;

/// The bytes of one frame without its size, and their charge on the budget.
#[derive(Debug)]
pub struct Frame {
    bytes: Vec<u8>,
    _allotment: Allotment,
    _of_share: Option<Allotment>,
}

/// Reasons why no frame can be read.
#[derive(Debug, Error)]
pub enum FrameError {
    #[error("read frame: its size is {0}")]
    NegativeSize(i32),
    /// A size of zero; no message is empty.
    #[error("read frame: it is empty")]
    Empty,
    /// A size above the limit, `socket.request.max.bytes` on a server.
    #[error("read frame: its {size} bytes exceed the maximum of {size_max}")]
    TooLarge { size: usize, size_max: usize },
    /// The first bytes of the connection are a TLS record.
    #[error("the peer uses TLS on a connection without it; check security.protocol and the port")]
    Tls,
    /// The peer closed the connection within a frame.
    #[error("read frame: the peer closed after {received} bytes of it")]
    Cut {
        /// Bytes of the frame that came in.
        received: usize,
    },
    #[error("read frame: {0}")]
    Io(#[from] io::Error),
}

/// The result of one read.
#[derive(Debug)]
pub enum Progress {
    /// Number of new bytes, none of which ends a frame.
    Bytes(usize),
    /// A complete frame.
    Frame(Frame),
    /// The peer has closed the connection between two frames.
    Closed,
}

/// Reads frames from a byte stream.
#[derive(Debug)]
pub struct FrameReader<R> {
    source: ReadAhead<R>,
    budget: FrameBudget,
    size_max: usize,
    head: [u8; 4],
    head_count: usize,
    body: Option<Body>,
    /// Room for the next frame, by the size of the last one.
    earned_room: usize,
    is_first_frame: bool,
}

#[derive(Debug)]
struct Body {
    bytes: Vec<u8>,
    size: usize,
    /// Bytes that are charged.
    room: usize,
    allotment: Option<Allotment>,
    /// A second budget to charge the frame on.
    share: Option<FrameBudget>,
    of_share: Option<Allotment>,
    /// Bytes that are charged on `share`.
    room_of_share: usize,
}

impl Frame {
    /// The bytes, to be changed in place.
    pub fn bytes_mut(&mut self) -> &mut [u8] {
        &mut self.bytes
    }

    pub fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// The bytes alone; their charge ends.
    pub(crate) fn into_bytes(self) -> Vec<u8> {
        self.bytes
    }
}

impl<R: AsyncRead + Unpin> FrameReader<R> {
    /// Reads frames of at most `size_max` bytes, charged on `budget`.
    pub fn new(source: R, size_max: usize, budget: FrameBudget) -> Self {
        Self {
            source: ReadAhead::new(source),
            budget,
            size_max,
            head: [0; 4],
            head_count: 0,
            body: None,
            earned_room: FIRST_ROOM_BYTES,
            is_first_frame: true,
        }
    }

    /// Replaces the limits, between two frames.
    pub(crate) fn set_limits(&mut self, size_max: usize, budget: FrameBudget) {
        (self.size_max, self.budget) = (size_max, budget);
    }

    /// Waits until the budget has room for the next read.
    pub async fn charge(&mut self) {
        let Some(body) = self.body.as_mut().filter(|body| body.is_full()) else {
            return;
        };
        let room = body.next_room(self.earned_room);
        body.charge_share(room).await;
        match &mut body.allotment {
            None => body.allotment = Some(self.budget.of(body.size).begin(room).await),
            Some(allotment) => allotment.grow(room - body.room).await,
        }
        body.room = room;
        body.bytes.reserve_exact(room - body.bytes.len());
    }

    /// The first bytes of a large frame that is not charged yet, as far as they arrived with its
    /// size.
    pub fn announced_start(&self) -> Option<&[u8]> {
        let body = self.body.as_ref()?;
        let is_new = body.allotment.is_none() && body.of_share.is_none();
        (is_new && body.size > FIRST_ROOM_BYTES).then(|| self.source.unread())
    }

    /// Charges the new frame on a share of the budget as well.
    pub fn charge_on(&mut self, share: Option<FrameBudget>) {
        if let Some(body) = &mut self.body {
            body.share = share;
        }
    }

    /// Reads once. [`Self::charge`] comes first if [`Self::needs_charge`] says so.
    ///
    /// # Errors
    /// When the stream fails or holds no frame; nothing can be read after that.
    pub async fn read(&mut self) -> Result<Progress, FrameError> {
        let Some(body) = &mut self.body else {
            return self.read_head().await;
        };
        let left = (body.room - body.bytes.len()) as u64;
        let count = (&mut self.source).take(left).read_buf(&mut body.bytes).await?;
        if count == 0 {
            let received = body.bytes.len();
            return Err(FrameError::Cut { received });
        }
        Ok(self.finish().unwrap_or(Progress::Bytes(count)))
    }

    /// Whether [`Self::charge`] is needed before the next read.
    pub fn needs_charge(&self) -> bool {
        self.body.as_ref().is_some_and(Body::is_full)
    }

    async fn read_head(&mut self) -> Result<Progress, FrameError> {
        let count = self.source.read(&mut self.head[self.head_count..]).await?;
        if count == 0 {
            return match self.head_count {
                0 => Ok(Progress::Closed),
                received => Err(FrameError::Cut { received }),
            };
        }
        self.head_count += count;
        if self.head_count == self.head.len() {
            self.head_count = 0;
            self.body = Some(self.announced()?);
            self.is_first_frame = false;
        }
        Ok(Progress::Bytes(count))
    }

    fn announced(&self) -> Result<Body, FrameError> {
        // An alert or a handshake record, which would be a first frame of over 350 MB.
        if self.is_first_frame && matches!(self.head, [0x15 | 0x16, 3, ..=4, _]) {
            return Err(FrameError::Tls);
        }
        let size = i32::from_be_bytes(self.head);
        let size = usize::try_from(size).map_err(|_| FrameError::NegativeSize(size))?;
        if size == 0 {
            return Err(FrameError::Empty);
        }
        let size_max = self.size_max;
        if size > size_max {
            return Err(FrameError::TooLarge { size, size_max });
        }
        Ok(Body {
            bytes: Vec::new(),
            size,
            room: 0,
            allotment: None,
            share: None,
            of_share: None,
            room_of_share: 0,
        })
    }

    fn finish(&mut self) -> Option<Progress> {
        let body = self.body.take_if(|body| body.bytes.len() == body.size)?;
        let allotment = body.allotment?;
        let share = self.budget.of(usize::MAX).bytes_max() / EARNED_ROOM_BUDGET_DIVISOR;
        self.earned_room = body
            .size
            .saturating_mul(GROWTH)
            .min(share)
            .clamp(FIRST_ROOM_BYTES, EARNED_ROOM_BYTES_MAX);
        Some(Progress::Frame(Frame {
            bytes: body.bytes,
            _allotment: allotment,
            _of_share: body.of_share,
        }))
    }
}

impl Body {
    fn is_full(&self) -> bool {
        self.bytes.len() == self.room
    }

    /// When cancelled, completed charges stay.
    async fn charge_share(&mut self, room: usize) {
        let is_exempt = self.allotment.as_ref().is_some_and(Allotment::is_overdrawn);
        let (Some(share), false) = (&self.share, is_exempt) else {
            return;
        };
        if self.room_of_share < room {
            match &mut self.of_share {
                None => self.of_share = Some(share.of(self.size).begin(room).await),
                Some(allotment) => allotment.grow(room - self.room_of_share).await,
            }
            self.room_of_share = room;
        }
    }

    fn next_room(&self, earned_room: usize) -> usize {
        self.size.min(earned_room.max(self.bytes.len() * GROWTH))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::pin::pin;

    const BUDGET_BYTES: usize = 64 << 20;

    fn frame(size: usize) -> Vec<u8> {
        let announced = i32::try_from(size).unwrap().to_be_bytes();
        [announced.as_slice(), &vec![7; size]].concat()
    }

    /// The charge of each frame before its first byte is read.
    async fn first_charges(sizes: &[usize]) -> Vec<usize> {
        let stream: Vec<u8> = sizes.iter().flat_map(|size| frame(*size)).collect();
        let budget = FrameBudget::new(BUDGET_BYTES);
        let available = || [1, BUDGET_BYTES].map(|size| budget.of(size).available_bytes());
        let all: usize = available().iter().sum();
        let mut reader = FrameReader::new(stream.as_slice(), BUDGET_BYTES, budget.clone());
        let mut charges = Vec::new();
        let mut is_begun = false;
        loop {
            if reader.needs_charge() {
                reader.charge().await;
                if !is_begun {
                    charges.push(all - available().iter().sum::<usize>());
                    is_begun = true;
                }
            }
            match reader.read().await.unwrap() {
                Progress::Bytes(_) => {}
                Progress::Frame(frame) => {
                    assert_eq!(frame.bytes().len(), sizes[charges.len() - 1]);
                    is_begun = false;
                }
                Progress::Closed => return charges,
            }
        }
    }

    #[tokio::test]
    async fn a_frame_earns_room_for_the_next_one_up_to_a_bound() {
        let sizes = [300_000, 300_000, 10, 8 << 20, 20, 5_000, 8 << 20];
        let charges = first_charges(&sizes).await;
        let earned = [4_096, 300_000, 10, 4_096, 20, 4_096, 20_000];
        assert_eq!(charges, earned);
        let large = first_charges(&[8 << 20, 8 << 20]).await;
        assert_eq!(large, [4_096, EARNED_ROOM_BYTES_MAX]);
    }

    /// Reads one frame that is charged on a share as well.
    async fn read_for(share: &FrameBudget, budget: &FrameBudget, size: usize) -> Frame {
        let stream = frame(size);
        let mut reader = FrameReader::new(stream.as_slice(), BUDGET_BYTES, budget.clone());
        loop {
            if reader.needs_charge() {
                if let Some(start) = reader.announced_start() {
                    assert!(start.starts_with(&[7; 100]));
                    reader.charge_on(Some(share.clone()));
                }
                reader.charge().await;
            }
            if let Progress::Frame(frame) = reader.read().await.unwrap() {
                return frame;
            }
        }
    }

    #[tokio::test]
    async fn frames_for_one_share_leave_room_for_those_of_another() {
        let budget = FrameBudget::new(200_000);
        let [slow, quick] = &budget.shares(2)[..] else {
            panic!("there are two");
        };
        let first = read_for(slow, &budget, 80_000).await;
        // One frame may exceed the share, so that the share never blocks completely.
        let _second = read_for(slow, &budget, 80_000).await;
        let mut third = pin!(read_for(slow, &budget, 80_000));
        tokio::select! {
            biased;
            _ = &mut third => panic!("the share is used up"),
            _ = read_for(quick, &budget, 70_000) => {}
        }
        drop(first);
        third.await;
        assert_eq!(quick.of(70_000).available_bytes(), 100_000);
    }
}
