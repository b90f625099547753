//! The credentials of Google Cloud. `object_store` implements all kinds but `external_account`, by
//! which a workload outside Google exchanges its own token for one of Google's (AIP-4117).

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use hyper::Request;
use hyper::header::{AUTHORIZATION, CONTENT_TYPE};
use object_store::CredentialProvider;
use object_store::aws::AwsAuthorizer;
use object_store::client::{HttpRequest, HttpService};
use object_store::gcp::{GcpCredential, GoogleCloudStorageBuilder};
use security::ConfigMap;
use serde_json::{Value, json};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::aws::{CredentialsConfig, Source, region_of};
use crate::http::{BoxError, Http};
use crate::renewal::{Provider, RENEWAL_MARGIN, renewing};

const SCOPE: &str = "https://www.googleapis.com/auth/cloud-platform";

struct ExternalAccount {
    file: Value,
    environment: ConfigMap,
    http: Http,
    /// The token, and the time of its renewal.
    issued: Mutex<Option<(Instant, Arc<GcpCredential>)>>,
}

/// The provider for the configured credentials, or else for the application default credentials.
pub(crate) fn provider(
    options: &ConfigMap,
    environment: &ConfigMap,
    http: &Http,
) -> Result<Provider<GcpCredential>, BoxError> {
    let variable = |name| environment.get(name).filter(|value| !value.is_empty());
    let (inline, named) =
        match (options.get("gcs.credentials.json"), options.get("gcs.credentials.path")) {
            (None, None) => {
                (variable("GOOGLE_SERVICE_ACCOUNT_KEY"), variable("GOOGLE_APPLICATION_CREDENTIALS"))
            }
            configured => configured,
        };
    let inline = inline.map(str::to_owned);
    let default = environment.get("HOME").map(|home| {
        PathBuf::from(home).join(".config/gcloud/application_default_credentials.json")
    });
    let path = named.map(PathBuf::from).or(default.filter(|path| path.exists()));
    let path = path.filter(|_| inline.is_none());
    let (environment, http) = (environment.clone(), http.clone());
    renewing(Vec::from_iter(path.clone()), move || {
        let text = match &path {
            Some(path) => Some(read(path)?),
            None => inline.clone(),
        };
        // The parser's message may quote a secret.
        let file = text.as_deref().map(serde_json::from_str::<Value>).transpose();
        let file = file.map_err(|_| "Google's credentials are not valid JSON")?.unwrap_or_default();
        // The providers are private, and only a client exposes one.
        let builder = GoogleCloudStorageBuilder::new().with_bucket_name("unused");
        let builder = builder.with_http_connector(http.clone());
        let builder = match (file["type"].as_str(), &path, text) {
            (Some("external_account"), ..) => {
                let (environment, http) = (environment.clone(), http.clone());
                let account = ExternalAccount { file, environment, http, issued: Mutex::default() };
                return Ok(Arc::new(account) as _);
            }
            (Some("authorized_user"), Some(path), _) => {
                builder.with_application_credentials(path.to_string_lossy())
            }
            (.., Some(text)) => builder.with_service_account_key(text),
            (.., None) => builder,
        };
        Ok(Arc::clone(builder.build()?.credentials()))
    })
}

#[async_trait]
impl CredentialProvider for ExternalAccount {
    type Credential = GcpCredential;

    async fn get_credential(&self) -> object_store::Result<Arc<GcpCredential>> {
        let mut issued = self.issued.lock().await;
        if let Some((_, credential)) = issued.as_ref().filter(|(at, _)| Instant::now() < *at) {
            return Ok(Arc::clone(credential));
        }
        let failed = |source| object_store::Error::Generic { store: "GCS", source };
        let (bearer, lifetime) = self.exchange().await.map_err(failed)?;
        let renewal = Instant::now() + lifetime.saturating_sub(RENEWAL_MARGIN).max(lifetime / 2);
        Ok(Arc::clone(&issued.insert((renewal, Arc::new(GcpCredential { bearer }))).1))
    }
}

impl ExternalAccount {
    /// Returns an access token and its lifetime.
    async fn exchange(&self) -> Result<(String, Duration), BoxError> {
        let subject_token = self.subject_token().await?;
        let pool_project = self.file["workforce_pool_user_project"].as_str();
        let form = url::form_urlencoded::Serializer::new(String::new())
            .append_pair("grant_type", "urn:ietf:params:oauth:grant-type:token-exchange")
            .append_pair("requested_token_type", "urn:ietf:params:oauth:token-type:access_token")
            .append_pair("scope", SCOPE)
            .append_pair("audience", text(&self.file, "audience")?)
            .append_pair("subject_token_type", text(&self.file, "subject_token_type")?)
            .append_pair("subject_token", &subject_token)
            .extend_pairs(
                pool_project.map(|it| ("options", json!({"userProject": it}).to_string())),
            )
            .finish();
        let request = Request::post(text(&self.file, "token_url")?)
            .header(CONTENT_TYPE, "application/x-www-form-urlencoded");
        let response = parse(&self.send(request.body(form.into())?).await?)?;
        let token = header_text(&response, "access_token")?;
        let lifetime = |seconds: &Value| seconds.as_u64().unwrap_or(3600).min(12 * 3600);
        let Some(url) = self.file["service_account_impersonation_url"].as_str() else {
            return Ok((token, Duration::from_secs(lifetime(&response["expires_in"]))));
        };
        let seconds =
            lifetime(&self.file["service_account_impersonation"]["token_lifetime_seconds"]);
        let body = json!({"scope": [SCOPE], "lifetime": format!("{seconds}s")});
        let request = Request::post(url)
            .header(CONTENT_TYPE, "application/json")
            .header(AUTHORIZATION, format!("Bearer {token}"));
        let response = parse(&self.send(request.body(body.to_string().into())?).await?)?;
        Ok((header_text(&response, "accessToken")?, Duration::from_secs(seconds)))
    }

    /// The workload's own token. Its file is read each time, because its issuer rotates it.
    async fn subject_token(&self) -> Result<String, BoxError> {
        let source = &self.file["credential_source"];
        let content = if source["environment_id"] == "aws1" {
            return self.amazon_identity(source).await;
        } else if let Some(path) = source["file"].as_str() {
            read(path.as_ref())?
        } else if let Some(url) = source["url"].as_str() {
            let mut request = Request::get(url);
            for (name, value) in source["headers"].as_object().into_iter().flatten() {
                request = request.header(name, value.as_str().unwrap_or_default());
            }
            self.send(request.body(Vec::new().into())?).await?
        } else {
            return Err("the credential_source must be a file, a URL or AWS".into());
        };
        if source["format"]["type"] != "json" {
            return Ok(content.trim().to_owned());
        }
        let field = text(&source["format"], "subject_token_field_name")?;
        Ok(text(&parse(&content)?, field)?.to_owned())
    }

    /// A signed GetCallerIdentity request, which Google sends to Amazon to learn the identity.
    async fn amazon_identity(&self, source: &Value) -> Result<String, BoxError> {
        let region = region_of(None, &self.environment).to_owned();
        let url = text(source, "regional_cred_verification_url")?.replace("{region}", &region);
        let config =
            CredentialsConfig { access_key: None, sources: Source::ALL, role: None, region };
        let credential = config.provider(&self.environment, &self.http)?.get_credential().await?;
        let request = Request::post(&url)
            .header("x-goog-cloud-target-resource", text(&self.file, "audience")?);
        let mut request: HttpRequest = request.body(Vec::new().into())?;
        AwsAuthorizer::new(&credential, "sts", &config.region).try_authorize(&mut request, None)?;
        let headers = request.headers().iter().map(|(name, value)| {
            let name = if name == AUTHORIZATION { "Authorization" } else { name.as_str() };
            json!({"key": name, "value": value.to_str().unwrap_or_default()})
        });
        let token = json!({"url": url, "method": "POST", "headers": Vec::from_iter(headers)});
        Ok(url::form_urlencoded::byte_serialize(token.to_string().as_bytes()).collect())
    }

    async fn send(&self, request: HttpRequest) -> Result<String, BoxError> {
        let host = request.uri().host().unwrap_or_default().to_owned();
        let (head, body) = self.http.call(request).await?.into_parts();
        let body = String::from_utf8_lossy(&body.bytes().await?).into_owned();
        if head.status.is_success() {
            return Ok(body);
        }
        // The rest of the response may repeat a token.
        let error = parse(&body).unwrap_or_default();
        let code =
            error["error"].as_str().or(error["error"]["status"].as_str()).unwrap_or_default();
        Err(format!("get a token from {host}: {} {code:.100}", head.status).into())
    }
}

impl std::fmt::Debug for ExternalAccount {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str("ExternalAccount")
    }
}

fn read(path: &std::path::Path) -> Result<String, BoxError> {
    let read = || Ok::<_, BoxError>(java::text_file::decode(&std::fs::read(path)?)?);
    Ok(read().map_err(|error| format!("read {}: {error}", path.display()))?)
}

fn parse(text: &str) -> Result<Value, BoxError> {
    Ok(serde_json::from_str(text).map_err(|_| "a token is not in valid JSON")?)
}

fn text<'a>(object: &'a Value, name: &str) -> Result<&'a str, BoxError> {
    Ok(object[name].as_str().ok_or_else(|| format!("the external account lacks {name}"))?)
}

/// A field that becomes part of a header, because the library panics on an invalid header.
fn header_text(object: &Value, name: &str) -> Result<String, BoxError> {
    let token = Some(text(object, name)?).filter(|it| it.bytes().all(|it| it.is_ascii_graphic()));
    Ok(token.ok_or_else(|| format!("{name} has an invalid character"))?.to_owned())
}
