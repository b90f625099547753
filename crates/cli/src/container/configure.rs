//! `klamm container configure` writes the node's configuration to a file, for start scripts that
//! edit cp-kafka's `/etc/kafka/kafka.properties` or pass that file to `kafka-storage`.

use std::fs::File;
use std::io::Write;
use std::os::unix::fs::OpenOptionsExt;
use std::process::ExitCode;

use anyhow::{Context, Result};
use container::machine::RealMachine;
use container::{COPY_SUFFIX, Plan, Server};
use process::{Control, environment};
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;

pub(crate) const CONTROL: Control = Control {
    about: "Writes the properties with which `klamm container run` would start a node, including \
            passwords, to FILE and FILE.generated. For the other roles, it only checks the \
            variables.",
    options: &[OptionSpec::HELP],
    operand: "FILE",
};

pub(crate) fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((_, files)) = CONTROL.read_with_operands(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let plan = Plan::new(environment::variables(), &RealMachine)?;
    if let (Server::Node(node), [path]) = (plan.server, &files[..]) {
        let mut text = String::new();
        for (key, value) in &node.properties {
            java::properties::append(&mut text, key, value);
        }
        for path in [path, &format!("{path}{COPY_SUFFIX}")] {
            let file =
                File::options().write(true).create(true).truncate(true).mode(0o600).open(path);
            let written = file.and_then(|mut file| file.write_all(text.as_bytes()));
            written.with_context(|| format!("write {path}"))?;
        }
    }
    Ok(ExitCode::SUCCESS)
}
