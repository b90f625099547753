//! The steps that remain for the operator, with their commands.

use std::path::Path;

use security::tls::Timestamp;
use terminal::json_line::Object;
use terminal::words::{quote, wrap};

use super::layout::Layout;
use super::machine::Machine;
use super::{CONFIG_FILE, USER_FILE};
use crate::credentials::{KEY_STORE, User};

#[derive(Debug)]
pub(super) struct Step {
    about: String,
    /// The machine on which the commands must run, or `None` for this machine.
    host: Option<String>,
    commands: Vec<String>,
}

impl Step {
    /// Returns the steps that copy the folders, format and start the nodes, and check the cluster.
    pub(super) fn install(directory: &Path, layout: &Layout, machines: &[&Machine]) -> Vec<Self> {
        // A recreated controller folder has no credential file. Its node only needs the new key.
        let (rekeyed, machines): (Vec<&Machine>, Vec<_>) = machines.iter().partition(|machine| {
            let user_file = directory.join(machine.folder_name()).join(USER_FILE);
            machine.voter_id.is_some() && !user_file.exists()
        });
        let mut steps = Vec::from_iter(rekeyed.iter().map(|it| Self::rekey(directory, layout, it)));
        if machines.is_empty() {
            return steps;
        }
        let copies = machines.iter().flat_map(|machine| {
            // The metadata log has the SCRAM credentials, so the log directory is private too.
            let folders = format!("{} {}", layout.installed(machine), layout.log_dir(machine));
            let create = quote(&format!("mkdir -p -m 700 {folders}"));
            let folder = directory.join(machine.folder_name());
            [
                format!("ssh {} {create}", machine.host()),
                copy(&folder, machine, &layout.install_dir),
            ]
        });
        let about = format!(
            "Copy each folder to its machine, as the user that runs the node. That user must be \
             able to write to {} and {} there.",
            layout.install_dir, layout.data_dir
        );
        steps.push(Self::here(about, copies.collect()));
        let (admin, names) =
            (User::admin().connection(directory, &layout.servers()), layout.names());
        let (added, first): (Vec<&Machine>, Vec<_>) =
            machines.into_iter().partition(|machine| names.needs_acls(machine.id));
        steps.extend(first.iter().map(|machine| Self::start(layout, machine)));
        for machine in added {
            let about = format!("Allow node {} to act as a broker.", machine.id);
            let command = format!("klamm acls {admin} --add {}", names.acl_options(machine.id));
            steps.extend([Self::here(about, vec![command]), Self::start(layout, machine)]);
        }
        let health = format!("klamm cluster health {admin}");
        steps.push(Self::here("Check the cluster.".to_owned(), vec![health]));
        steps
    }

    /// Returns the step that installs a renewed certificate. `target` is `None` for a test cluster.
    pub(super) fn renew(
        folder: &Path,
        expiry: Timestamp,
        target: Option<(&Layout, &Machine)>,
    ) -> Self {
        let file = folder.join(KEY_STORE);
        let about = format!(
            "{} is now valid until {expiry}. A running node uses it within 10 s{}.",
            file.display(),
            if target.is_some() { " of this copy" } else { "" }
        );
        let command =
            target.map(|(layout, machine)| copy(&file, machine, &layout.installed(machine)));
        Self::here(about, command.into_iter().collect())
    }

    pub(super) fn add_user(directory: &Path, user: &User, servers: &str) -> Self {
        let about = format!(
            "Add the user {} to the running cluster, and allow it access with `klamm acls`. Its \
             client file is {}.",
            user.name(),
            user.client_file(directory).display()
        );
        Self::here(about, vec![user.add_command(directory, servers)])
    }

    pub(super) fn text(&self) -> String {
        let about = wrap(&self.about, 2).replace("\n  ", "\n# ");
        let commands: String = self.commands.iter().map(|it| format!("{it}\n")).collect();
        format!("# {about}\n{commands}")
    }

    pub(super) fn object(&self) -> Object {
        let object = Object::new().with("step", self.about.as_str());
        object.with("host", self.host.clone()).with("commands", self.commands.clone())
    }

    const fn here(about: String, commands: Vec<String>) -> Self {
        Self { about, host: None, commands }
    }

    fn rekey(directory: &Path, layout: &Layout, machine: &Machine) -> Self {
        let file = directory.join(machine.folder_name()).join(KEY_STORE);
        let about = format!("Node {} is already formatted. Install its key.", machine.id);
        Self::here(about, vec![copy(&file, machine, &layout.installed(machine))])
    }

    fn start(layout: &Layout, machine: &Machine) -> Self {
        let (folder, host) = (layout.installed(machine), machine.host().to_string());
        let config = format!("{folder}/{CONFIG_FILE}");
        let mut about = format!("On {host}, format and start node {}.", machine.id);
        let mut format =
            format!("klamm storage format --config {config} --cluster-id {}", layout.cluster_id);
        if machine.voter_id.is_some() {
            about.push_str(
                " The start waits for a majority of the controllers. Format it like this only \
                 while the cluster is new.",
            );
            let voters = quote(&layout.initial_controllers());
            format += &format!(
                " --initial-controllers {voters} --user-file {folder}/{USER_FILE} && rm \
                 {folder}/{USER_FILE}"
            );
        }
        let commands = vec![format, format!("klamm server start -daemon {config}")];
        Self { about, host: Some(host), commands }
    }
}

/// Returns an `scp` command. Its option `-p` preserves the permissions of the files.
fn copy(source: &Path, machine: &Machine, target: &str) -> String {
    let host = machine.host().to_string();
    let host = if host.contains(':') { format!("[{host}]") } else { host };
    let source = quote(&source.display().to_string());
    format!("scp -rp {source} {}", quote(&format!("{host}:{target}/")))
}
