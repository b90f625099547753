//! The clients of the three clouds, against a server that responds as their documentation says.

mod clouds;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use protocol::sync::lock;
use security::ConfigMap;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpStream};

use crate::{Store, StoreError, open};

#[derive(Debug, Clone)]
struct Request {
    /// The method and the target.
    line: String,
    headers: BTreeMap<String, String>,
    body: Vec<u8>,
}

/// A status, further header lines and a body.
type Response = (u16, String, String);
type Handler = Box<dyn FnMut(&Request) -> Response + Send>;

struct Server {
    url: String,
    seen: Arc<Mutex<Vec<Request>>>,
}

impl Server {
    async fn start(handler: impl FnMut(&Request) -> Response + Send + 'static) -> Self {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let url = format!("http://{}", listener.local_addr().unwrap());
        let seen = Arc::<Mutex<Vec<Request>>>::default();
        let (log, handler) =
            (Arc::clone(&seen), Arc::new(Mutex::new(Box::new(handler) as Handler)));
        tokio::spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(BufReader::new(stream), Arc::clone(&handler), Arc::clone(&log)));
            }
        });
        Self { url, seen }
    }

    /// The bucket `b` on this server. `options` override the usual ones, and an empty value removes
    /// an option.
    fn store(&self, scheme: &'static str, options: &[(&str, &str)]) -> Arc<dyn Store> {
        self.store_in(scheme, options, &[])
    }

    fn store_in(
        &self,
        scheme: &'static str,
        options: &[(&str, &str)],
        variables: &[(&str, &str)],
    ) -> Arc<dyn Store> {
        let mut all = ConfigMap::from_iter([
            ("s3.bucket.name", "b"),
            ("s3.endpoint.url", &self.url),
            ("azure.container.name", "b"),
            ("azure.endpoint.url", &self.url),
            ("azure.account.name", "account"),
            ("azure.account.key", "a2V5"),
            ("gcs.bucket.name", "b"),
            ("gcs.endpoint.url", &self.url),
            ("gcs.credentials.default", "false"),
        ]);
        for (key, value) in options {
            match value.is_empty() {
                true => _ = all.remove(*key),
                false => all.set(*key, *value),
            }
        }
        let mut environment = ConfigMap::from_iter(variables.iter().copied());
        environment.set("AWS_EC2_METADATA_DISABLED", "true");
        if environment.get("AWS_SHARED_CREDENTIALS_FILE").is_none() {
            environment.set("AWS_ACCESS_KEY_ID", "id");
            environment.set("AWS_SECRET_ACCESS_KEY", "secret");
        }
        open(scheme, all, environment)
    }

    fn take_seen(&self) -> Vec<Request> {
        std::mem::take(&mut lock(&self.seen))
    }
}

async fn serve(
    mut stream: BufReader<TcpStream>,
    handler: Arc<Mutex<Handler>>,
    seen: Arc<Mutex<Vec<Request>>>,
) -> Option<()> {
    loop {
        let mut head = String::new();
        while !head.ends_with("\r\n\r\n") {
            stream.read_line(&mut head).await.ok().filter(|size| *size > 0)?;
        }
        let line = head.split_once(" HTTP/")?.0.to_owned();
        let mut headers = BTreeMap::new();
        for (name, value) in head.lines().filter_map(|line| line.split_once(": ")) {
            assert_eq!(headers.insert(name.to_lowercase(), value.to_owned()), None, "{name}");
        }
        let mut body = vec![0; headers.get("content-length").map_or(0, |it| it.parse().unwrap())];
        stream.read_exact(&mut body).await.ok()?;
        let request = Request { line, headers, body };
        let (status, headers, body) = lock(&handler)(&request);
        lock(&seen).push(request);
        let response = format!(
            "HTTP/1.1 {status} X\r\nETag: \"1\"\r\nx-goog-generation: 1\r\n\
             Last-Modified: Fri, 01 Jan 2027 00:00:00 GMT\r\n\
             {headers}Content-Length: {}\r\n\r\n{body}",
            body.len()
        );
        stream.write_all(response.as_bytes()).await.ok()?;
    }
}

fn ok(body: &str) -> Response {
    (200, String::new(), body.to_owned())
}

fn error(status: u16, code: &str) -> Response {
    (status, String::new(), format!("<Error><Code>{code}</Code></Error>"))
}

pub(crate) async fn upload(store: &dyn Store, bytes: impl Into<Vec<u8>>) -> Result<(), StoreError> {
    let mut object = store.create("key".into());
    object.write(bytes.into()).await?;
    object.finish().await
}
