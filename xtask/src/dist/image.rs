//! The container image, as a compressed archive for `docker load`.

use std::env::consts::ARCH;
use std::process::Command;

use anyhow::Result;

use super::{Dist, VERSION};
use crate::workspace::run;

pub(super) fn build(dist: &Dist<'_>) -> Result<()> {
    let archive = dist.folder.join(format!("klamm-image-{VERSION}-{ARCH}.tar"));
    let mut build = Command::new(dist.root.join("packaging/image/build"));
    run(build.arg(dist.program()?).arg(&archive).arg(dist.licenses()?))?;
    run(Command::new("zstd").args(["-19", "-T0", "--quiet", "--force", "--rm"]).arg(archive))
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::path::Path;

    use super::*;
    use crate::workspace::{self, cargo, output};

    /// The members, dependencies and targets that Cargo finds in a tree.
    fn metadata(tree: &Path) -> String {
        let arguments = ["metadata", "--format-version=1", "--no-deps", "--offline"];
        let metadata = output(cargo(tree).args(arguments)).unwrap();
        let metadata: serde_json::Value = serde_json::from_slice(&metadata).unwrap();
        let packages = metadata["packages"].as_array().unwrap().iter();
        let parts =
            packages.map(|package| format!("{}{}", package["dependencies"], package["targets"]));
        parts.collect::<String>().replace(tree.canonicalize().unwrap().to_str().unwrap(), "")
    }

    #[test]
    fn the_dependency_layer_has_every_member_and_target_but_no_source() {
        let (root, stubs) = (workspace::root().unwrap(), tempfile::tempdir().unwrap());
        let script = root.join("packaging/image/stub-sources");
        run(Command::new(script).arg(&root).arg(stubs.path())).unwrap();
        assert!(metadata(stubs.path()) == metadata(&root), "the stubs are another workspace");
        let stub = fs::read_to_string(stubs.path().join("xtask/src/main.rs")).unwrap();
        assert!(stub.ends_with("fn main() {}\n"), "{stub}");
    }
}
