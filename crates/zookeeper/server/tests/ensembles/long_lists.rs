//! Responses that traverse many znodes are encoded in the background.

use znode::wire::{CreateMode, Request};

use crate::client::Client;
use crate::ensemble::Ensemble;
use crate::packets::{children, create_as, get, multi};
use crate::runner::simulate;

async fn with_many_ephemerals(it: &mut Ensemble) -> Client {
    it.recover().await;
    let mut client = it.connect(1).await;
    client.run(&multi(vec![create_as("/", CreateMode::EPHEMERAL_SEQUENTIAL); 2000])).await;
    client
}

fn traversals() -> [Request; 3] {
    [children("/"), Request::GetAllChildrenNumber("/".into()), Request::GetEphemerals("/".into())]
}

#[test]
fn the_request_thread_does_not_traverse_many_znodes() {
    let stopped = tokio::runtime::Builder::new_current_thread().build().unwrap();
    simulate(1, async |seed| {
        for request in traversals() {
            let mut it = Ensemble::new(seed, 1);
            it.background = stopped.handle().clone();
            assert!(with_many_ephemerals(&mut it).await.call(&request).await.is_err());
            it.connect(1).await.run(&children("/zookeeper")).await;
        }
    });
}

#[test]
fn long_lists_keep_their_place_among_responses() {
    simulate(1, async |seed| {
        let mut it = Ensemble::new(seed, 1);
        let (mut client, mut xids) = (with_many_ephemerals(&mut it).await, Vec::new());
        for request in traversals().into_iter().flat_map(|it| [it.clone(), it, get("/")]) {
            xids.push(client.send(&request).await.unwrap());
        }
        for xid in xids {
            assert_eq!(client.receive().await.unwrap().header.xid, xid);
        }
    });
}
