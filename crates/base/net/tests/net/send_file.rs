//! Fetch answers whose records come from files.

use crate::files::{SystemFile, content, slice};
use crate::node::{Node, SECOND, client, config, memory, start_with};
use crate::transports::tcp;
use net::BoxFuture;
use net::file_slice::{FileSlice, FileSource};
use net::request_connection::RequestError;
use net::server::Allowance;
use net::transport::Transport;
use protocol::generated::FetchRequest;
use protocol::wire::Records;
use std::fs::File;
use std::io;
use std::sync::Arc;

async fn node(transport: &dyn Transport, file: &Arc<SystemFile>, size: usize) -> Node {
    let slice = slice(Arc::clone(file) as _, 0, size);
    let unlimited = (Allowance::UNLIMITED, usize::MAX);
    start_with(transport, config(), unlimited, Some(slice)).await
}

/// Bytes that are sent from the file, and few enough to be copied.
const SIZES: [usize; 2] = [900_000, 3_000];

async fn check_whole(transport: &dyn Transport) {
    for size in SIZES {
        check_whole_of(transport, size).await;
    }
}

async fn check_whole_of(transport: &dyn Transport, size: usize) {
    let whole = content(size);
    let file = Arc::new(SystemFile::new(&whole));
    let node = node(transport, &file, whole.len()).await;
    let client = client(transport, &node).await;
    for version in [4, 12] {
        let request = FetchRequest::default();
        let answer = client.send(version, &request, 60 * SECOND).await.unwrap();
        let response = answer.decode().unwrap();
        let partitions = &response.responses[0].partitions;
        assert_eq!(partitions.len(), 2);
        for partition in partitions {
            assert!(partition.records == Some(Records::Inline(&whole)));
        }
    }
}

async fn check_cut(transport: &dyn Transport) {
    for size in SIZES {
        check_cut_of(transport, size).await;
    }
}

async fn check_cut_of(transport: &dyn Transport, size: usize) {
    let file = Arc::new(SystemFile::new(&content(size)));
    let mut node = node(transport, &file, size).await;
    file.file.set_len(size as u64 / 3).unwrap();
    let client = client(transport, &node).await;
    let request = FetchRequest::default();
    let lost = client.send(4, &request, 60 * SECOND).await.unwrap_err();
    // Within the answer, or before any of it was sent.
    assert!(matches!(lost, RequestError::Failed(_) | RequestError::Closed), "{lost}");
    let closed = node.told("closed").await;
    assert!(closed.contains("it ends within"), "{closed}");
}

#[tokio::test]
async fn records_come_from_the_file_between_the_fields_around_them_over_tcp() {
    check_whole(&tcp()).await;
}

#[tokio::test(start_paused = true)]
async fn records_come_from_the_file_between_the_fields_around_them_over_memory() {
    check_whole(&memory()).await;
}

/// A file whose descriptor fails every read, as a bad sector does.
#[derive(Debug)]
struct Unreadable(Arc<File>);

impl FileSource for Unreadable {
    fn read_at<'a>(&'a self, _: &'a mut [u8], position: u64) -> BoxFuture<'a, io::Result<usize>> {
        Box::pin(async move { Err(io::Error::other(format!("the source fails at {position}"))) })
    }

    fn system_file(&self) -> BoxFuture<'_, io::Result<Option<Arc<File>>>> {
        Box::pin(async { Ok(Some(Arc::clone(&self.0))) })
    }
}

/// A cached file whose source runs no read of the system's file.
#[derive(Debug)]
struct WithoutReads(Unreadable);

impl FileSource for WithoutReads {
    fn read_at<'a>(&'a self, buffer: &'a mut [u8], at: u64) -> BoxFuture<'a, io::Result<usize>> {
        self.0.read_at(buffer, at)
    }

    fn system_file(&self) -> BoxFuture<'_, io::Result<Option<Arc<File>>>> {
        self.0.system_file()
    }

    fn run_read<'a>(&'a self, _: usize, _: &'a mut (dyn FnMut() + Send)) -> BoxFuture<'a, ()> {
        Box::pin(async {})
    }
}

/// Fetches a slice over TCP, and returns the reason why the node has closed the connection.
async fn failure_of(slice: FileSlice) -> String {
    let transport = tcp();
    let unlimited = (Allowance::UNLIMITED, usize::MAX);
    let mut node = start_with(&transport, config(), unlimited, Some(slice)).await;
    let client = client(&transport, &node).await;
    client.send(4, &FetchRequest::default(), 60 * SECOND).await.unwrap_err();
    node.told("closed").await
}

#[tokio::test]
async fn a_file_is_read_only_through_its_source() {
    let size = 1 << 20;
    let file = SystemFile::new(&content(size));
    let closed = failure_of(slice(Arc::new(WithoutReads(Unreadable(file.file))), 0, size)).await;
    assert!(closed.contains("the source fails at 0"), "{closed}");
}

#[tokio::test]
async fn the_source_of_a_file_sees_its_read_errors() {
    let directory = File::open(std::env::temp_dir()).unwrap();
    let closed = failure_of(slice(Arc::new(Unreadable(Arc::new(directory))), 7, SIZES[0])).await;
    assert!(closed.contains("the source fails at 7"), "{closed}");
}

#[tokio::test]
async fn a_file_cut_short_closes_the_connection_over_tcp() {
    check_cut(&tcp()).await;
}

#[tokio::test(start_paused = true)]
async fn a_file_cut_short_closes_the_connection_over_memory() {
    check_cut(&memory()).await;
}
