//! All requests to S3 and to the services that issue its credentials.

mod bucket;
mod credentials;
mod http;
mod role;

pub(crate) use bucket::{Bucket, BucketConfig, bucket_endpoint};
pub(crate) use credentials::{CredentialsConfig, Source};
pub(crate) use http::{amazon_endpoint, parse_endpoint};
pub(crate) use role::Role;
