//! The `klamm` program. Start with `shell`, which finds and runs the command that the arguments
//! name. The other modules start the products that are not a node.

#![forbid(unsafe_code)]
#![cfg_attr(
    not(all(
        feature = "apply",
        feature = "connect",
        feature = "console",
        feature = "schemas",
        feature = "zookeeper"
    )),
    allow(
        dead_code,
        unused_imports,
        reason = "the shared modules also serve the omitted products"
    )
)]

#[cfg(feature = "connect")]
mod connect;
#[cfg(feature = "console")]
mod console;
#[cfg(feature = "zookeeper")]
mod container;
#[cfg(feature = "schemas")]
mod schemas;
mod shell;
mod stop_workers;
#[cfg(feature = "zookeeper")]
mod zookeeper;

use std::process::ExitCode;

fn main() -> ExitCode {
    process::abort_at_panics();
    apply_krb5_property(&process::environment::variables());
    #[cfg(feature = "connect")]
    ::connect::run_if_child(connect::plugins);
    shell::invocation::run(std::env::args_os().collect())
}

/// Passes the `krb5.conf` that Kafka's or ZooKeeper's variables name to the Kerberos library.
fn apply_krb5_property(variables: &[(String, String)]) {
    #[cfg(feature = "zookeeper")]
    let of_zookeeper = [&["CLIENT_JVMFLAGS"][..], &::zookeeper::Sources::JAVA_VARIABLES].concat();
    #[cfg(not(feature = "zookeeper"))]
    let of_zookeeper: Vec<&str> = Vec::new();
    process::apply_krb5_property(variables, &of_zookeeper);
}
