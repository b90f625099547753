//! Uploads of objects. A failed call leaves the object so that the same call resumes it.
//!
//! Each upload has the condition `If-None-Match: *`, so the store itself refuses to overwrite an
//! object. The condition needs no permission to read.

mod existing;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use connect_api::drops;
use connect_api::{ConfigMap, Error, Result, Secret};
use futures_util::future::join_all;
use hyper::header::{HeaderMap, HeaderName, HeaderValue, IF_NONE_MATCH};
use object_store::aws::AmazonS3Builder;
use object_store::multipart::MultipartStore;
use object_store::{
    Attribute, Attributes, ClientOptions, ObjectStore, PutMode, PutOptions, RetryConfig,
};
use objects::aws::{CredentialsConfig, amazon_endpoint, bucket_endpoint, summarize};
use objects::http::Http;

use crate::objects::{Lineage, Object, Progress};

const RESPONSE_BYTES_MAX: usize = 1 << 20;
/// Short, because a rebalance waits for it.
const ABORT_TIMEOUT: Duration = Duration::from_secs(2);

/// The user-defined metadata with the [`Lineage`] of an object.
const TOPIC_ID: Attribute = Attribute::Metadata(std::borrow::Cow::Borrowed("klamm-topic-id"));
const EPOCHS: Attribute = Attribute::Metadata(std::borrow::Cow::Borrowed("klamm-epochs"));

/// Has no `Debug`, because the builder's would show the encryption key.
pub(crate) struct BucketConfig {
    pub(crate) builder: AmazonS3Builder,
    /// The bucket as a subdomain, or nothing. None if `store.url` has set the endpoint.
    pub(crate) subdomain: Option<String>,
    /// A URL with any login.
    pub(crate) proxy: Option<Secret>,
    pub(crate) acl: Option<HeaderValue>,
    /// The headers of SSE-C.
    pub(crate) customer_key: HeaderMap,
    pub(crate) credentials: CredentialsConfig,
}

pub(crate) trait Store: ObjectStore + MultipartStore {}

pub(crate) struct Bucket {
    /// For the requests that create an object, which alone may have the ACL's header.
    pub(crate) creating: Arc<dyn Store>,
    /// As `creating`, without retries. If a response is lost, a hidden retry would find the object
    /// that the first attempt has stored, and a sink that may not read could not recognize it.
    pub(crate) creating_once: Arc<dyn Store>,
    pub(crate) continuing: Arc<dyn Store>,
    /// To complete an upload with checksums, S3 needs the key of SSE-C, which `object_store` omits.
    pub(crate) completing: Arc<dyn Store>,
    /// As `completing`, with the condition, which `object_store` omits too.
    pub(crate) completing_if_absent: Arc<dyn Store>,
    /// Whether the store has answered that it does not implement the condition.
    pub(crate) lacks_conditions: AtomicBool,
    /// Whether the store has denied reading an object's metadata.
    pub(crate) is_write_only: AtomicBool,
}

impl<T: ObjectStore + MultipartStore> Store for T {}

impl Bucket {
    /// Sends no request.
    pub(crate) fn new(config: &BucketConfig, environment: &ConfigMap) -> Result<Self> {
        let http = Http::new(environment, config.proxy.as_ref(), RESPONSE_BYTES_MAX);
        let http = http.map_err(Error::failed)?;
        let credentials = config.credentials.provider(environment, &http).map_err(Error::failed)?;
        let mut builder =
            config.builder.clone().with_http_connector(http).with_credentials(credentials);
        let url = environment.get("AWS_ENDPOINT_URL_S3").or(environment.get("AWS_ENDPOINT_URL"));
        let is_ignored = environment.get("AWS_IGNORE_CONFIGURED_ENDPOINT_URLS");
        let is_ignored = is_ignored.is_some_and(|it| it.eq_ignore_ascii_case("true"));
        if let Some(subdomain) = &config.subdomain {
            let amazons = amazon_endpoint("s3", &config.credentials.region, environment);
            let url = url.filter(|_| !is_ignored).unwrap_or(&amazons);
            let invalid = || Error::config("AWS_ENDPOINT_URL_S3 or AWS_ENDPOINT_URL is invalid");
            builder = builder.with_endpoint(bucket_endpoint(url, subdomain).ok_or_else(invalid)?);
        }
        let build_with = |builder: &AmazonS3Builder, headers| {
            let options = ClientOptions::new().with_default_headers(headers);
            let store = builder.clone().with_client_options(options).build().map(Arc::new);
            store.map_err(|error| Error::config(format!("configure the S3 client: {error}")))
        };
        let build = |headers| build_with(&builder, headers);
        let once = builder.clone().with_retry(RetryConfig { max_retries: 0, ..Default::default() });
        let acl = config.acl.clone().map(|acl| (HeaderName::from_static("x-amz-acl"), acl));
        let mut if_absent = config.customer_key.clone();
        if_absent.insert(IF_NONE_MATCH, HeaderValue::from_static("*"));
        Ok(Self {
            creating: build(HeaderMap::from_iter(acl.clone()))?,
            creating_once: build_with(&once, HeaderMap::from_iter(acl))?,
            continuing: build(HeaderMap::new())?,
            completing: build(config.customer_key.clone())?,
            completing_if_absent: build(if_absent)?,
            lacks_conditions: AtomicBool::new(false),
            is_write_only: AtomicBool::new(false),
        })
    }

    /// Makes a closed object visible, unless the bucket has its records already.
    pub(crate) async fn publish(&self, object: &mut Object) -> Result<()> {
        if object.progress != Progress::Redundant && self.create(object).await? {
            object.upload = None;
        }
        self.abort_upload(object).await;
        object.progress = Progress::Published;
        Ok(())
    }

    /// Returns false if an existing object stands for this one.
    async fn create(&self, object: &mut Object) -> Result<bool> {
        use object_store::Error::{AlreadyExists, Generic, NotModified, Precondition};
        if object.upload.is_some() || object.body.parts.len() > 1 {
            self.upload_parts(object).await?;
        }
        let is_conditional = !self.lacks_conditions.load(Ordering::Relaxed);
        let mut outcome = self.send(object, is_conditional).await;
        if is_conditional && outcome.as_ref().is_err_and(|it| has_status(it, "501 Not Implemented"))
        {
            self.lacks_conditions.store(true, Ordering::Relaxed);
            outcome = self.send(object, false).await;
        }
        match outcome {
            Ok(()) => Ok(true),
            // Another request for this name is in progress, and may still fail.
            Err(error) if has_status(&error, "409 Conflict") => Err(classify(error)),
            Err(AlreadyExists { .. } | NotModified { .. } | Precondition { .. }) => {
                self.accept_existing(object).await.map(|()| false)
            }
            Err(error) => {
                // The store may have executed a request whose response is lost, but not one that it
                // has throttled.
                object.may_be_uploaded |=
                    matches!(error, Generic { .. }) && !has_status(&error, "503");
                Err(classify(error))
            }
        }
    }

    async fn send(&self, object: &Object, is_conditional: bool) -> object_store::Result<()> {
        let Object { path, body, upload, lineage, .. } = object;
        let (completing, mode) = if is_conditional {
            (&self.completing_if_absent, PutMode::Create)
        } else {
            (&self.completing, PutMode::Overwrite)
        };
        if !is_conditional && object.progress == Progress::Unchecked {
            drops::report("unchecked-object", || {
                format!(
                    "{path} may replace an object, because the store lacks conditional writes and \
                     the sink lacks s3:GetObject or s3:ListBucket"
                )
            });
        }
        if let Some((id, parts)) = upload {
            return completing.complete_multipart(path, id, parts.clone()).await.map(drop);
        }
        let payload = body.parts.front().cloned().unwrap_or_default();
        let options = PutOptions { mode, ..attributes(*lineage).into() };
        let is_write_only = self.is_write_only.load(Ordering::Relaxed);
        let creating = if is_write_only { &self.creating_once } else { &self.creating };
        creating.put_opts(path, payload, options).await.map(drop)
    }

    pub(crate) async fn upload_parts(&self, object: &mut Object) -> Result<()> {
        let Object { path, body, upload, lineage, .. } = object;
        let (id, uploaded) = match upload {
            Some(upload) => upload,
            None => {
                let options = attributes(*lineage).into();
                let id = self.creating.create_multipart_opts(path, options).await;
                let id = id.map_err(classify)?;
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
    pub(crate) async fn abort(&self, mut objects: Vec<Object>) {
        join_all(objects.iter_mut().map(|object| self.abort_upload(object))).await;
    }

    async fn abort_upload(&self, Object { path, upload, .. }: &mut Object) {
        let Some((id, _)) = upload.take() else { return };
        let request = self.continuing.abort_multipart(path, &id);
        if !matches!(tokio::time::timeout(ABORT_TIMEOUT, request).await, Ok(Ok(()))) {
            tracing::warn!("an incomplete multipart upload of {path} may remain in the bucket");
        }
    }
}

/// `object_store` shows the status of a response only in its message.
fn has_status(error: &object_store::Error, status: &str) -> bool {
    error.to_string().contains(&format!("status code: {status}"))
}

fn attributes(Lineage { topic_id, epochs }: Lineage) -> Attributes {
    let epochs = epochs.map(|epochs| (EPOCHS, epochs.to_string()));
    topic_id.map(|id| (TOPIC_ID, id.to_string())).into_iter().chain(epochs).collect()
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
