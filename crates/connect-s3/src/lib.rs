//! A sink connector for S3 and compatible object stores.

#![forbid(unsafe_code)]
