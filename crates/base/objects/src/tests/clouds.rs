//! One test for each thing that a cloud requires of its clients.

use object_store::UpdateVersion;
use object_store::azure::{AzureAccessKey, AzureAuthorizer, AzureCredential};
use serde_json::json;

use super::*;
use crate::{Replaced, Version};

/// The responses to the requests of a multipart upload.
fn accept(request: &Request) -> Response {
    match &request.line {
        line if line.contains("?uploads") => ok("<R><UploadId>u</UploadId></R>"),
        line if line.starts_with("POST") => ok("<R><ETag>1</ETag></R>"),
        _ => ok(""),
    }
}

#[tokio::test]
async fn an_upload_has_a_checksum_unless_that_is_switched_off() {
    // The check values of the three algorithms, in the byte order of each cloud.
    for (scheme, header, expected) in [
        ("s3", "x-amz-checksum-sha256", "FeKw08M4keuw8e9gnsQZQgwg4yDOlMZfvIwzEkSOsiU="),
        ("az", "x-ms-content-crc64", "iJh5CoYUi64="),
        ("gs", "x-goog-hash", "crc32c=4waSgw=="),
    ] {
        let server = Server::start(accept).await;
        for (setting, expected) in [("true", Some(expected)), ("false", None)] {
            let options = [("checksum.enabled", setting)];
            let store = server.store(scheme, if expected.is_some() { &[] } else { &options });
            upload(&*store, "123456789").await.unwrap();
            let seen = server.take_seen();
            assert_eq!(seen.len(), 1, "the object is not read back");
            assert_eq!(seen[0].headers.get(header).map(String::as_str), expected, "{scheme}");
        }
    }
}

#[tokio::test]
async fn the_signature_of_azure_covers_the_checksum() {
    let server = Server::start(accept).await;
    let key = AzureCredential::AccessKey(AzureAccessKey::try_new("a2V5").unwrap());
    loop {
        upload(&*server.store("az", &[]), "bytes").await.unwrap();
        let mut seen = server.take_seen().remove(0);
        let sent = seen.headers.remove("authorization").unwrap();
        let request = hyper::Request::put(format!("{}/b/key", server.url));
        let request = seen.headers.iter().fold(request, |it, (name, value)| it.header(name, value));
        let mut request = request.body(Vec::new().into()).unwrap();
        AzureAuthorizer::new(&key, "account").try_authorize(&mut request).unwrap();
        // The signer puts in the present second.
        if request.headers()["date"] == seen.headers["date"] {
            return assert_eq!(request.headers()["authorization"], sent);
        }
    }
}

#[tokio::test]
async fn only_a_failed_part_is_sent_again() {
    for (scheme, code) in [("s3", "RequestTimeout"), ("gs", "BadDigest"), ("az", "Crc64Mismatch")] {
        let mut fault = Some(error(400, code));
        let server = Server::start(move |request| {
            fault.take_if(|_| request.body.len() == 1).unwrap_or_else(|| accept(request))
        });
        let server = server.await;
        upload(&*server.store(scheme, &[]), vec![0; (8 << 20) + 1]).await.unwrap();
        let seen = server.take_seen();
        let count = |size| seen.iter().filter(|request| request.body.len() == size).count();
        assert_eq!((count(8 << 20), count(1)), (1, 2), "{scheme}");
    }
}

#[tokio::test]
async fn only_the_store_itself_can_say_that_an_object_is_missing() {
    for (scheme, code) in [("s3", "NoSuchKey"), ("gs", "NoSuchKey"), ("az", "BlobNotFound")] {
        let own = Server::start(move |_| error(404, code)).await.store(scheme, &[]);
        assert_eq!(own.get("key".into(), None).await, Err(StoreError::Missing("key".into())));
        assert_eq!(own.get_versioned("key".into()).await, Ok(None));
        for response in
            [(404, String::new(), "404 page not found".into()), error(404, "NoSuchBucket")]
        {
            let store = Server::start(move |_| response.clone()).await.store(scheme, &[]);
            assert!(matches!(store.get("key".into(), None).await, Err(StoreError::Failed(_))));
            assert!(store.get_versioned("key".into()).await.is_err(), "{scheme}");
            assert!(store.delete(vec!["key".into()]).await.is_err(), "{scheme}");
        }
    }
}

#[tokio::test]
async fn a_store_without_delete_objects_gets_one_request_for_each_object() {
    for refusal in
        [error(501, "NotImplemented"), error(405, "MethodNotAllowed"), error(404, "NoSuchKey")]
    {
        let respond =
            move |it: &Request| if it.line.starts_with("POST") { refusal.clone() } else { ok("") };
        let server = Server::start(respond).await;
        let store = server.store("s3", &[]);
        store.delete(vec!["a".into()]).await.unwrap();
        assert_eq!(server.take_seen().pop().unwrap().line, "DELETE /b/a");
        store.delete(vec!["c".into()]).await.unwrap();
        assert_eq!(Vec::from_iter(server.take_seen().iter().map(|it| &it.line)), ["DELETE /b/c"]);
    }
}

#[tokio::test]
async fn a_redirect_is_signed_again_and_stays_in_the_domain() {
    let target = Server::start(accept).await;
    for (url, is_followed) in
        [(target.url.clone(), true), (target.url.replace("127.0.0.1", "localhost"), false)]
    {
        let redirect =
            move |_: &Request| (307, format!("Location: {url}/b/key\r\n"), String::new());
        let first = Server::start(redirect).await;
        assert_eq!(upload(&*first.store("s3", &[]), "bytes").await.is_ok(), is_followed);
        let (asked, followed) = (first.take_seen().remove(0), target.take_seen().pop());
        assert_eq!(followed.is_some(), is_followed);
        if let Some(Request { headers, body, .. }) = followed {
            assert!(body == b"bytes" && target.url.ends_with(&headers["host"]));
            assert_ne!(headers["authorization"], asked.headers["authorization"]);
        }
    }
}

#[tokio::test]
async fn a_plain_endpoint_is_reached_through_the_http_proxy() {
    let proxy = Server::start(accept).await;
    let url = proxy.url.replace("//", "//user:word@");
    let options = [("s3.endpoint.url", "http://store.test")];
    upload(&*proxy.store_in("s3", &options, &[("http_proxy", &url)]), "bytes").await.unwrap();
    let seen = proxy.take_seen().remove(0);
    assert_eq!(seen.line, "PUT http://store.test/b/key");
    assert_eq!(seen.headers["proxy-authorization"], "Basic dXNlcjp3b3Jk");
}

#[tokio::test]
async fn a_replacement_is_conditional_where_the_store_allows_that() {
    for (scheme, condition) in
        [("s3", "if-match"), ("az", "if-match"), ("gs", "x-goog-if-generation-match")]
    {
        for (refusal, expected) in [
            (ok(""), Replaced::Yes),
            (error(412, "PreconditionFailed"), Replaced::Unconditionally),
            (error(400, "NotImplemented"), Replaced::Unconditionally),
        ] {
            let respond = move |it: &Request| {
                if it.headers.contains_key(condition) { refusal.clone() } else { ok("old") }
            };
            let store = Server::start(respond).await.store(scheme, &[]);
            let (_, read) = store.get_versioned("key".into()).await.unwrap().unwrap();
            assert_eq!(store.replace("key".into(), vec![1], Some(read)).await, Ok(expected));
        }
    }
}

#[tokio::test]
async fn a_refused_replacement_never_overwrites_a_changed_object() {
    for refusal in
        [error(412, "PreconditionFailed"), error(400, "NotImplemented"), error(403, "AccessDenied")]
    {
        let respond = move |it: &Request| {
            if it.headers.contains_key("if-match") { refusal.clone() } else { ok("new") }
        };
        let store = Server::start(respond).await.store("s3", &[]);
        let read = Version(UpdateVersion { e_tag: Some("\"0\"".into()), version: None });
        assert_eq!(store.replace("key".into(), vec![1], Some(read)).await, Ok(Replaced::No));
    }
}

#[tokio::test]
async fn an_unrelated_error_does_not_turn_conditional_writes_off() {
    for code in ["ExpiredToken", "KMS.ThrottlingException", "InvalidRequest"] {
        let respond = move |it: &Request| {
            if it.headers.contains_key("if-match") { error(400, code) } else { ok("old") }
        };
        let store = Server::start(respond).await.store("s3", &[]);
        let (_, read) = store.get_versioned("condition".into()).await.unwrap().unwrap();
        let replaced = store.replace("condition".into(), vec![1], Some(read)).await;
        assert!(matches!(replaced, Err(StoreError::Failed(_))), "{code}: {replaced:?}");
    }
}

#[tokio::test]
async fn an_unrelated_error_does_not_turn_delete_objects_off() {
    let mut fault = Some(error(400, "ExpiredToken"));
    let respond = move |_: &Request| {
        let deleted = || ok("<DeleteResult><Deleted><Key>a</Key></Deleted></DeleteResult>");
        fault.take().unwrap_or_else(deleted)
    };
    let server = Server::start(respond).await;
    let store = server.store("s3", &[]);
    for _ in 0..2 {
        store.delete(vec!["a".into()]).await.unwrap();
    }
    assert!(server.take_seen().pop().unwrap().line.starts_with("POST"));
}

#[tokio::test]
async fn a_write_once_store_is_recognized() {
    for (scheme, status, code) in [
        ("az", 409, "BlobImmutableDueToPolicy"),
        ("az", 403, "UnauthorizedBlobOverwrite"),
        ("gs", 403, "RetentionPolicyNotMet"),
        ("s3", 403, "AccessDenied"),
        ("s3", 400, "ObjectLocked"),
    ] {
        let respond = move |it: &Request| {
            if it.line.starts_with("PUT") { error(status, code) } else { ok("old") }
        };
        let store = Server::start(respond).await.store(scheme, &[]);
        let (_, read) = store.get_versioned("key".into()).await.unwrap().unwrap();
        let replaced = store.replace("key".into(), vec![1], Some(read)).await;
        assert_eq!(replaced, Ok(Replaced::Forbidden), "{code}");
    }
}

#[tokio::test]
async fn a_denied_read_is_an_error_only_if_the_object_may_exist() {
    let listing = |key| {
        let time = "<LastModified>2027-01-01T00:00:00Z</LastModified>";
        ok(&format!("<R><Contents><Key>{key}</Key><Size>1</Size>{time}</Contents></R>"))
    };
    for (listed, is_missing) in [
        (listing("p/other"), true),
        (error(403, "AccessDenied"), true),
        (listing("p/key"), false),
        (error(403, "InvalidAccessKeyId"), false),
    ] {
        let respond = move |it: &Request| {
            if it.line.contains("prefix=p") { listed.clone() } else { error(403, "AccessDenied") }
        };
        let store = Server::start(respond).await.store("s3", &[]);
        assert_eq!(store.get_versioned("p/key".into()).await.ok(), is_missing.then_some(None));
    }
}

#[tokio::test]
async fn an_upload_outlasts_a_busy_store() {
    // The first object is sent in parts, and the second object in one request.
    let check = async |scheme, size| {
        let mut faults = std::iter::repeat_n(error(503, "SlowDown"), 4);
        let server = Server::start(move |request| {
            let fault = (request.body.len() == 1).then(|| faults.next());
            fault.flatten().unwrap_or_else(|| accept(request))
        });
        upload(&*server.await.store(scheme, &[]), vec![0; size]).await.unwrap();
    };
    let checks = ["s3", "az", "gs"].map(|it| [check(it, (8 << 20) + 1), check(it, 1)]);
    futures_util::future::join_all(checks.into_iter().flatten()).await;
}

#[tokio::test]
async fn no_variable_replaces_a_configured_credential() {
    let (server, directory) = (Server::start(google).await, tempfile::tempdir().unwrap());
    let path = directory.path().join("credentials");
    let account_of = |id| account(&server, json!({"url": format!("{}/own/{id}", server.url)}));
    std::fs::write(&path, account_of("configured").to_string()).unwrap();
    let (path, foreign) = (path.to_str().unwrap(), account_of("foreign").to_string());
    let identity = [
        ("AZURE_CLIENT_ID", "client"),
        ("AZURE_TENANT_ID", "tenant"),
        ("AZURE_FEDERATED_TOKEN_FILE", path),
        ("AZURE_AUTHORITY_HOST", &server.url),
    ];
    let others = [
        ("AZURE_STORAGE_ACCOUNT_KEY", "a2V5"),
        ("AZURE_STORAGE_TOKEN", "foreign"),
        ("GOOGLE_SERVICE_ACCOUNT_KEY", &foreign),
        ("SERVICE_ACCOUNT", "name"),
    ];
    let all = [&identity[..], &others].concat();
    let signed = [&identity[..], &[("AZURE_STORAGE_SAS_TOKEN", "sig=configured")]].concat();
    let by_default = [("SERVICE_ACCOUNT", "name"), ("GOOGLE_APPLICATION_CREDENTIALS", path)];
    for (scheme, option, variables) in [
        ("az", ("azure.sas.token", "sig=configured"), &all[..]),
        ("az", ("azure.connection.string", "SharedAccessSignature=sig=configured"), &all),
        ("az", ("azure.account.name", "account"), &signed),
        ("gs", ("gcs.credentials.path", path), &all),
        ("gs", ("gcs.credentials.default", "true"), &by_default),
        ("s3", ("aws.session.token", "configured"), &all),
    ] {
        let store = server.store_in(scheme, &[("azure.account.key", ""), option], variables);
        upload(&*store, "bytes").await.unwrap();
        let Request { line, headers, .. } = server.take_seen().pop().unwrap();
        assert!(format!("{line} {headers:?}").contains("configured"), "{option:?}: {line}");
    }
}

#[tokio::test]
async fn a_store_that_compares_etags_without_their_quotes_gets_them_so() {
    let respond = |it: &Request| match it.headers.get("if-match") {
        Some(e_tag) if e_tag != "1" => error(412, "PreconditionFailed"),
        _ => ok("old"),
    };
    let store = Server::start(respond).await.store("s3", &[]);
    let (_, read) = store.get_versioned("key".into()).await.unwrap().unwrap();
    assert_eq!(store.replace("key".into(), vec![1], Some(read)).await, Ok(Replaced::Yes));
}

#[tokio::test]
async fn a_missing_key_in_a_batch_counts_as_deleted() {
    for (code, is_deleted) in [("NoSuchKey", true), ("AccessDenied", false)] {
        let error = format!("<Key>a</Key><Code>{code}</Code><Message>m</Message>");
        let respond =
            move |_: &Request| ok(&format!("<DeleteResult><Error>{error}</Error></DeleteResult>"));
        let store = Server::start(respond).await.store("s3", &[]);
        assert_eq!(store.delete(vec!["a".into()]).await.is_ok(), is_deleted);
    }
}

#[tokio::test]
async fn rotated_files_are_read_again() {
    let (server, directory) = (Server::start(google).await, tempfile::tempdir().unwrap());
    let path = directory.path().join("credentials");
    let name = path.to_str().unwrap();
    for scheme in ["s3", "gs"] {
        let variables = [("AWS_SHARED_CREDENTIALS_FILE", name)];
        let store = server.store_in(scheme, &[("gcs.credentials.path", name)], &variables);
        for id in ["first", "second"] {
            let source = json!({"url": format!("{}/own/{id}", server.url)});
            let profile =
                format!("[default]\naws_access_key_id={id}\naws_secret_access_key=secret");
            let content =
                if scheme == "s3" { profile } else { account(&server, source).to_string() };
            std::fs::write(&path, content).unwrap();
            let is_rotated = async || {
                upload(&*store, "bytes").await.unwrap();
                server.take_seen().pop().unwrap().headers["authorization"].contains(id)
            };
            let rotation = async { while !is_rotated().await {} };
            tokio::time::timeout(std::time::Duration::from_secs(60), rotation).await.unwrap();
        }
    }
}

/// Each token that it issues repeats the token that it was given.
fn google(request: &Request) -> Response {
    let form = BTreeMap::from_iter(url::form_urlencoded::parse(&request.body).into_owned());
    match request.line.as_str() {
        "POST /token" => {
            assert_eq!(form["grant_type"], "urn:ietf:params:oauth:grant-type:token-exchange");
            assert_eq!((&*form["audience"], &*form["subject_token_type"]), ("//pool", "jwt"));
            ok(&json!({"access_token": form["subject_token"], "expires_in": 3600}).to_string())
        }
        "POST /impersonate" => {
            let token = request.headers["authorization"].replace("Bearer ", "account-of-");
            ok(&json!({"accessToken": token}).to_string())
        }
        line => ok(line.strip_prefix("GET /own/").unwrap_or_default()),
    }
}

fn account(server: &Server, source: serde_json::Value) -> serde_json::Value {
    json!({
        "type": "external_account",
        "audience": "//pool",
        "subject_token_type": "jwt",
        "token_url": format!("{}/token", server.url),
        "credential_source": source,
    })
}

#[tokio::test]
async fn an_external_account_exchanges_the_token_of_its_workload() {
    let (server, file) = (Server::start(google).await, tempfile::NamedTempFile::new().unwrap());
    std::fs::write(&file, r#"{"id_token": "own"}"#).unwrap();
    let format = json!({"type": "json", "subject_token_field_name": "id_token"});
    let plain = account(&server, json!({"file": file.path(), "format": format}));
    let mut impersonating = plain.clone();
    impersonating["service_account_impersonation_url"] =
        format!("{}/impersonate", server.url).into();
    let url = "https://sts.{region}.test?Action=GetCallerIdentity";
    let amazon =
        account(&server, json!({"environment_id": "aws1", "regional_cred_verification_url": url}));
    for (account, expected) in [
        (plain, "Bearer own"),
        (impersonating, "Bearer account-of-own"),
        (amazon, "host%3Bx-amz-content-sha256%3Bx-amz-date%3Bx-goog-cloud-target-resource"),
    ] {
        let store = server.store("gs", &[("gcs.credentials.json", &account.to_string())]);
        upload(&*store, "bytes").await.unwrap();
        let sent = server.take_seen().pop().unwrap().headers.remove("authorization").unwrap();
        assert!(sent.contains(expected), "{sent}");
        upload(&*store, "bytes").await.unwrap();
        assert_eq!(server.take_seen().len(), 1, "the token is kept");
    }
}
