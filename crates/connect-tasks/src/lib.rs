//! Runs Rust connectors and their tasks: conversion, transforms, errors, offsets, transactions.

#![forbid(unsafe_code)]

pub mod host;
