//! Builds the client of each kind of store, from the `storage.*` keys of Aiven's plugin.
//!
//! Invariant: no environment variable replaces a configured credential, because the variable may be
//! meant for another program.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use object_store::aws::{AmazonS3Builder, Checksum};
use object_store::azure::{AzureConfigKey, MicrosoftAzureBuilder};
use object_store::gcp::{GcpCredential, GoogleCloudStorageBuilder};
use object_store::local::LocalFileSystem;
use object_store::{
    Attribute, Attributes, BackoffConfig, ObjectStore, RetryConfig, StaticCredentialProvider,
};
use security::ConfigMap;

use crate::aws::{CredentialsConfig, Source, amazon_endpoint, bucket_endpoint, region_of};
use crate::dialect::{Cloud, Dialect};
use crate::google;
use crate::http::{BoxError, Http, parse_endpoint};
use crate::renewal::renewing;

/// The largest objects that are read whole are the indexes of a segment.
const RESPONSE_BYTES_MAX: usize = 1 << 30;
const PART_BYTES_DEFAULT: usize = 8 << 20;
/// The smallest part that S3 accepts.
const PART_BYTES_MIN: usize = 5 << 20;

#[derive(Debug)]
pub(crate) struct Backend {
    pub(crate) store: Arc<dyn ObjectStore>,
    /// The same store with the retries of [`upload_retry`].
    pub(crate) uploads: Arc<dyn ObjectStore>,
    /// A client that deletes one object per request, and whether the store lacks DeleteObjects.
    pub(crate) single_deletes: Option<(Arc<dyn ObjectStore>, AtomicBool)>,
    pub(crate) part_bytes: usize,
    /// Those of new objects.
    pub(crate) attributes: Attributes,
    /// The directory, if the store is one.
    pub(crate) root: Option<PathBuf>,
}

impl Backend {
    /// Sends no request.
    pub(crate) fn new(
        scheme: &str,
        options: &ConfigMap,
        environment: &ConfigMap,
    ) -> Result<Self, BoxError> {
        let http = || Http::new(environment, None, RESPONSE_BYTES_MAX);
        let root = root_of(scheme, options);
        let mut single_deletes = None;
        let [store, uploads]: [Arc<dyn ObjectStore>; 2] = match (scheme, &root) {
            ("s3", _) => {
                let builder = s3(options, environment, http()?)?;
                let singly = builder.clone().with_disable_bulk_delete(true).build()?;
                single_deletes = Some((Arc::new(singly) as _, AtomicBool::new(false)));
                let uploads = builder.clone().with_retry(upload_retry()).build()?;
                [Arc::new(builder.build()?), Arc::new(uploads)]
            }
            ("az", _) => {
                let builder = azure(options, environment, http()?)?;
                let uploads = builder.clone().with_retry(upload_retry()).build()?;
                [Arc::new(builder.build()?), Arc::new(uploads)]
            }
            ("gs", _) => {
                let builder = gcs(options, environment, http()?)?;
                let uploads = builder.clone().with_retry(upload_retry()).build()?;
                [Arc::new(builder.build()?), Arc::new(uploads)]
            }
            (_, Some(root)) => {
                let store = Arc::new(LocalFileSystem::new_with_prefix(root)?.with_fsync(true));
                [Arc::clone(&store) as _, store]
            }
            _ => return Err("the directory is not set".into()),
        };
        let sizes = [
            "s3.multipart.upload.part.size",
            "azure.upload.block.size",
            "gcs.resumable.upload.chunk.size",
        ];
        let part_bytes = sizes.into_iter().find_map(|key| options.get(key)?.parse().ok());
        let class = options.get("s3.storage.class").filter(|_| scheme == "s3");
        let attributes =
            class.map(|it| (Attribute::StorageClass, it.to_owned())).into_iter().collect();
        let part_bytes = part_bytes.unwrap_or(PART_BYTES_DEFAULT).max(PART_BYTES_MIN);
        Ok(Self { store, uploads, single_deletes, part_bytes, attributes, root })
    }
}

/// The directory, if the store is one.
pub(crate) fn root_of(scheme: &str, options: &ConfigMap) -> Option<PathBuf> {
    options.get("root").filter(|_| scheme == "file").map(PathBuf::from)
}

/// Few retries, because the callers have their own backoff and report the failure. The time allows
/// for a part that has timed out, which costs less to repeat than its whole object.
fn retry() -> RetryConfig {
    RetryConfig {
        max_retries: 3,
        retry_timeout: Duration::from_secs(180),
        ..RetryConfig::default()
    }
}

/// One failed request makes the caller repeat a whole segment, so a request of an upload is retried
/// for at least 10 s, and typically for half a minute.
fn upload_retry() -> RetryConfig {
    let backoff = BackoffConfig {
        init_backoff: Duration::from_millis(500),
        max_backoff: Duration::from_secs(3),
        base: 2.0,
    };
    RetryConfig { backoff, max_retries: 20, ..retry() }
}

/// Only Aiven's plugin for S3 has a key for this.
fn sends_checksums(options: &ConfigMap) -> bool {
    let key = options.get("checksum.enabled").or(options.get("aws.checksum.check.enabled"));
    key.is_none_or(|it| !it.eq_ignore_ascii_case("false"))
}

fn s3(
    options: &ConfigMap,
    environment: &ConfigMap,
    http: Http,
) -> Result<AmazonS3Builder, BoxError> {
    let bucket = name(options, "s3.bucket.name")?;
    let region = region_of(options.get("s3.region"), environment);
    let url = options.get("s3.endpoint.url").or(environment.get("AWS_ENDPOINT_URL_S3"));
    let url = url.or(environment.get("AWS_ENDPOINT_URL"));
    // Amazon's certificates do not cover a subdomain with a dot.
    let is_path_style = options
        .get("s3.path.style.access.enabled")
        .map_or(url.is_some() || bucket.contains('.'), |it| it.eq_ignore_ascii_case("true"));
    let subdomain = if is_path_style { String::new() } else { format!("{bucket}.") };
    let amazons = amazon_endpoint("s3", region, environment);
    let endpoint = bucket_endpoint(url.unwrap_or(&amazons), &subdomain);

    // The keys take the place of the variables, and with them of all later sources.
    let mut environment = environment.clone();
    for key in ["aws.access.key.id", "aws.secret.access.key", "aws.session.token"] {
        let variable = key.replace('.', "_").to_ascii_uppercase();
        if options.get("aws.access.key.id").is_some() {
            environment.remove(&variable);
        }
        environment.extend(options.get(key).map(|value| (variable, value.to_owned())));
    }
    let provider = options.get("aws.credentials.provider.class").unwrap_or("Default");
    let credentials = CredentialsConfig {
        access_key: None,
        sources: Source::of_provider(provider).ok_or("the credentials provider is unknown")?,
        role: None,
        region: region.to_owned(),
    };
    let credentials = credentials.provider(&environment, &http)?;
    let cloud = Cloud::Amazon { credentials: Arc::clone(&credentials), region: region.to_owned() };
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_region(region)
        .with_endpoint(endpoint.ok_or("the endpoint or the region is invalid")?)
        .with_virtual_hosted_style_request(!is_path_style)
        .with_credentials(credentials)
        .with_http_connector(Dialect { cloud, http, sends_checksums: false })
        .with_retry(retry());
    if sends_checksums(options) {
        // The signature needs this digest anyway.
        builder = builder.with_checksum_algorithm(Checksum::SHA256);
    }
    if let Some(key) = options.get("s3.sse.kms.key.id") {
        builder = builder.with_sse_kms_encryption(key);
    }
    if let Some(kind) = options.get("s3.sse") {
        builder = builder.with_config("aws_server_side_encryption".parse()?, kind);
    }
    Ok(builder)
}

fn azure(
    options: &ConfigMap,
    environment: &ConfigMap,
    http: Http,
) -> Result<MicrosoftAzureBuilder, BoxError> {
    let parts = options.get("azure.connection.string").unwrap_or_default().split(';');
    let connection = ConfigMap::from_iter(parts.filter_map(|part| part.trim().split_once('=')));
    let value = |key, part| options.get(key).or(connection.get(part));
    let (access_key, signature) = (
        value("azure.account.key", "AccountKey"),
        value("azure.sas.token", "SharedAccessSignature"),
    );
    let configured = [
        (AzureConfigKey::ContainerName, Some(name(options, "azure.container.name")?)),
        (AzureConfigKey::AccountName, value("azure.account.name", "AccountName")),
        (AzureConfigKey::AccessKey, access_key),
        (AzureConfigKey::SasKey, signature),
    ];
    let mut settings = azure_variables(environment, access_key.or(signature).is_some());
    settings.extend(configured.into_iter().filter_map(|(key, value)| Some((key, value?))));
    let mut builder = MicrosoftAzureBuilder::new().with_retry(retry());
    for (key, value) in settings {
        builder = builder.with_config(key, value);
    }
    let in_other_cloud = connection.get("AccountName").zip(connection.get("EndpointSuffix"));
    let in_other_cloud =
        in_other_cloud.map(|(account, suffix)| format!("https://{account}.blob.{suffix}"));
    if let Some(url) = value("azure.endpoint.url", "BlobEndpoint").or(in_other_cloud.as_deref()) {
        builder = builder.with_endpoint(parse_endpoint(url).ok_or("the endpoint is invalid")?);
    }
    // The providers are private, and only a client exposes one.
    let inner =
        Arc::clone(builder.clone().with_http_connector(http.clone()).build()?.credentials());
    let credentials = renewing(Vec::new(), move || Ok(Arc::clone(&inner)))?;
    let cloud = Cloud::Azure { credentials: Arc::clone(&credentials) };
    let dialect = Dialect { cloud, http, sends_checksums: sends_checksums(options) };
    Ok(builder.with_credentials(credentials).with_http_connector(dialect))
}

/// The library's settings in the environment. With `has_secret`, a key or a signature is
/// configured, so the variables that select credentials are left out.
fn azure_variables(environment: &ConfigMap, has_secret: bool) -> Vec<(AzureConfigKey, &str)> {
    use AzureConfigKey::{
        AccessKey, AccountName, CredentialType, EncryptionKey, Endpoint, MsiEndpoint, SasKey,
        UseFabricEndpoint,
    };

    let named = environment.iter().filter_map(|(name, value)| {
        let key = match name.as_str() {
            "IDENTITY_ENDPOINT" => MsiEndpoint,
            _ if name.starts_with("AZURE_") => name.to_ascii_lowercase().parse().ok()?,
            _ => return None,
        };
        (!value.is_empty()).then_some((key, value.as_str()))
    });
    let mut variables = Vec::from_iter(named);
    let has = |wanted| variables.iter().any(|(key, _)| *key == wanted);
    if has_secret {
        let harmless = [AccountName, Endpoint, UseFabricEndpoint, EncryptionKey];
        variables.retain(|(key, _)| harmless.contains(key));
    } else if has(SasKey) && !has(AccessKey) && !has(CredentialType) {
        // The library would prefer a workload identity, which AKS injects into every pod.
        variables.push((CredentialType, "sas_token"));
    }
    variables
}

fn gcs(
    options: &ConfigMap,
    environment: &ConfigMap,
    http: Http,
) -> Result<GoogleCloudStorageBuilder, BoxError> {
    let has_credentials = ["gcs.credentials.json", "gcs.credentials.path"]
        .iter()
        .any(|key| options.contains_key(*key));
    let is_anonymous = options.get("gcs.credentials.default") == Some("false") && !has_credentials;
    let credentials = match is_anonymous {
        // The library asks for a token before an upload even if it skips the signature.
        true => Arc::new(StaticCredentialProvider::new(GcpCredential { bearer: String::new() })),
        false => google::provider(options, environment, &http)?,
    };
    let dialect = Dialect { cloud: Cloud::Google, http, sends_checksums: sends_checksums(options) };
    let mut builder = GoogleCloudStorageBuilder::new()
        .with_bucket_name(name(options, "gcs.bucket.name")?)
        .with_skip_signature(is_anonymous)
        .with_credentials(credentials)
        .with_http_connector(dialect)
        .with_retry(retry());
    if let Some(url) = options.get("gcs.endpoint.url").or(environment.get("GOOGLE_BASE_URL")) {
        builder = builder.with_base_url(&parse_endpoint(url).ok_or("the endpoint is invalid")?);
    }
    Ok(builder)
}

/// A name that becomes part of a URL.
fn name<'a>(options: &'a ConfigMap, key: &str) -> Result<&'a str, String> {
    let is_allowed = |it: char| it.is_ascii_alphanumeric() || "-._".contains(it);
    let name = options.get(key).filter(|it| !it.is_empty() && it.chars().all(is_allowed));
    name.ok_or_else(|| format!("{key} is missing or has an invalid character"))
}
