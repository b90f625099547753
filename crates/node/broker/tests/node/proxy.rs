//! Proxy before a node that holds requests back and lets them arrive late, as often as a test
//! wants. A client whose request is held back loses its connection, as one that has given it up.

use context::environment::Environment;
use net::transport::{Address, Connection};
use protocol::ApiKey;
use std::io;
use std::sync::{Arc, Mutex};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWriteExt};
use tokio::sync::mpsc;

const SIZE_BYTES: usize = 4;

/// It serves as long as the runtime runs.
pub(crate) struct Proxy {
    address: Address,
    /// The kinds of requests of which the next one is held back.
    wanted: Arc<Mutex<Vec<ApiKey>>>,
    held: mpsc::UnboundedReceiver<HeldRequest>,
}

/// A request that has left its client and not arrived, with the connection that it is on.
pub(crate) struct HeldRequest {
    frame: Vec<u8>,
    node: Connection,
}

impl Proxy {
    /// Listens on a free port and passes everything on to the node at `target`.
    pub(crate) async fn start(environment: &Environment, target: Address) -> Self {
        let transport = Arc::clone(&environment.transport);
        let acceptor = transport.listen(&Address::new("127.0.0.1", 0)).await.unwrap();
        let address = acceptor.local_address().into();
        let wanted = Arc::default();
        let (hold, held) = mpsc::unbounded_channel();
        let kinds = Arc::clone(&wanted);
        net::spawn(async move {
            while let Ok(client) = acceptor.accept().await {
                let node = transport.connect(&target).await.unwrap();
                net::spawn(pass(client, node, Arc::clone(&kinds), hold.clone()));
            }
        });
        Self { address, wanted, held }
    }

    pub(crate) fn address(&self) -> &Address {
        &self.address
    }

    /// Has the next request of each of these kinds held back.
    pub(crate) fn hold(&self, keys: &[ApiKey]) {
        self.wanted.lock().unwrap().extend(keys);
    }

    /// A request that was held back, as soon as there is one.
    pub(crate) async fn held(&mut self) -> HeldRequest {
        self.held.recv().await.expect("the proxy runs")
    }
}

impl HeldRequest {
    /// Lets the request arrive, also again, and waits until the node has answered it or closed the
    /// connection. Its client gets no answer.
    pub(crate) async fn arrive(&mut self) {
        if self.node.writer.write_all(&self.frame).await.is_ok() {
            let _ = read_frame(&mut self.node.reader).await;
        }
    }
}

/// Passes requests and answers on, one at a time, until a side is gone or a request is held back.
async fn pass(
    mut client: Connection,
    mut node: Connection,
    wanted: Arc<Mutex<Vec<ApiKey>>>,
    hold: mpsc::UnboundedSender<HeldRequest>,
) -> io::Result<()> {
    loop {
        let frame = read_frame(&mut client.reader).await?;
        let key = i16::from_be_bytes([frame[SIZE_BYTES], frame[SIZE_BYTES + 1]]);
        let is_wanted = {
            let mut wanted = wanted.lock().unwrap();
            let found = wanted.iter().position(|wanted| wanted.id() == key);
            found.map(|index| wanted.remove(index)).is_some()
        };
        if is_wanted {
            // Fails when the test has ended.
            let _ = hold.send(HeldRequest { frame, node });
            return Ok(());
        }
        node.writer.write_all(&frame).await?;
        client.writer.write_all(&read_frame(&mut node.reader).await?).await?;
    }
}

/// The next frame with its size.
async fn read_frame(reader: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let mut frame = vec![0; SIZE_BYTES];
    reader.read_exact(&mut frame).await?;
    let following = u32::from_be_bytes(frame[..].try_into().expect("it is this long"));
    frame.resize(SIZE_BYTES + following as usize, 0);
    reader.read_exact(&mut frame[SIZE_BYTES..]).await?;
    Ok(frame)
}
