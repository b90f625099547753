//! Rebuilds the crate when a file is added to `web`, which `rust-embed` alone does not notice.
//! Debug builds read the files at run time.

fn main() {
    let is_embedded = std::env::var_os("CARGO_CFG_DEBUG_ASSERTIONS").is_none();
    println!("cargo::rerun-if-changed={}", if is_embedded { "web" } else { "build.rs" });
}
