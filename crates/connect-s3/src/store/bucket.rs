//! Uploads of objects. A failed call leaves the object so that the same call resumes it.

use std::sync::Arc;
use std::time::Duration;

use connect_api::{ConfigMap, Error, Result};
use futures_util::future::join_all;
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use object_store::aws::AmazonS3Builder;
use object_store::multipart::MultipartStore;
use object_store::{ClientOptions, ObjectStore, ObjectStoreExt};

use super::credentials::CredentialsConfig;
use super::http::{Http, summarize};
use crate::objects::Object;

/// Short, because a rebalance waits for it.
const ABORT_TIMEOUT: Duration = Duration::from_secs(2);

/// Has no `Debug`, because the builder's would show the encryption key.
pub(crate) struct BucketConfig {
    pub(crate) builder: AmazonS3Builder,
    pub(crate) acl: Option<HeaderValue>,
    pub(crate) credentials: CredentialsConfig,
}

pub(crate) trait Store: ObjectStore + MultipartStore {}

pub(crate) struct Bucket {
    /// For the requests that create an object, which alone may have the ACL's header.
    pub(crate) creating: Arc<dyn Store>,
    pub(crate) continuing: Arc<dyn Store>,
}

impl<T: ObjectStore + MultipartStore> Store for T {}

impl Bucket {
    /// Sends no request.
    pub(crate) fn new(config: &BucketConfig, environment: &ConfigMap) -> Result<Self> {
        let http = Http::new(environment)?;
        let credentials = config.credentials.provider(environment, &http)?;
        let builder =
            config.builder.clone().with_http_connector(http).with_credentials(credentials);
        let build = |headers| {
            let options = ClientOptions::new().with_default_headers(headers);
            let store = builder.clone().with_client_options(options).build().map(Arc::new);
            store.map_err(|error| Error::config(format!("configure the S3 client: {error}")))
        };
        let acl = config.acl.clone().map(|acl| (HeaderName::from_static("x-amz-acl"), acl));
        Ok(Self {
            creating: build(HeaderMap::from_iter(acl))?,
            continuing: build(HeaderMap::new())?,
        })
    }

    /// Makes a closed object visible.
    pub(crate) async fn publish(&self, object: &mut Object) -> Result<()> {
        if object.upload.is_some() || object.body.parts.len() > 1 {
            self.upload_parts(object).await?;
        }
        let Object { path, body, upload, .. } = &*object;
        let outcome = match upload {
            Some((id, parts)) => self.continuing.complete_multipart(path, id, parts.clone()).await,
            None => {
                let payload = body.parts.front().cloned().unwrap_or_default();
                self.creating.put(path, payload).await
            }
        };
        outcome.map_err(classify)?;
        (object.upload, object.is_published) = (None, true);
        Ok(())
    }

    pub(crate) async fn upload_parts(&self, object: &mut Object) -> Result<()> {
        let Object { path, body, upload, .. } = object;
        let (id, uploaded) = match upload {
            Some(upload) => upload,
            None => {
                let id = self.creating.create_multipart(path).await.map_err(classify)?;
                upload.insert((id, Vec::new()))
            }
        };
        while let Some(part) = body.parts.front() {
            let request = self.continuing.put_part(path, id, uploaded.len(), part.clone());
            uploaded.push(request.await.map_err(classify)?);
            body.parts.pop_front();
        }
        Ok(())
    }

    /// Frees the uploaded parts of objects that will not be published.
    pub(crate) async fn abort(&self, objects: Vec<Object>) {
        let abort = async |Object { path, upload, .. }| {
            let Some((id, _)) = upload else { return };
            let request = self.continuing.abort_multipart(&path, &id);
            if !matches!(tokio::time::timeout(ABORT_TIMEOUT, request).await, Ok(Ok(()))) {
                tracing::warn!("an incomplete multipart upload of {path} may remain in the bucket");
            }
        };
        join_all(objects.into_iter().map(abort)).await;
    }
}

/// A missing bucket, upload or permission fails the task, whose restart begins the objects again.
fn classify(error: object_store::Error) -> Error {
    use object_store::Error::{NotFound, PermissionDenied, Unauthenticated};
    let message = format!("upload to S3: {}", summarize(&error.to_string()));
    match error {
        NotFound { .. } | PermissionDenied { .. } | Unauthenticated { .. } => {
            Error::failed(message)
        }
        _ => Error::retriable(message),
    }
}
