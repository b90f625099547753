//! `klamm security setup`: writes the files for a secured cluster of real machines. The command
//! does not copy the files or contact the cluster, but prints the commands that do.
//!
//! In addition to the files of `credentials`, the directory has the cluster's layout, and each
//! node's folder has a `server.properties`. The directory of a secured test cluster has no layout,
//! so this command manages only its users and certificates.

mod layout;
mod machine;
mod request;
mod steps;

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::process::ExitCode;

use anyhow::{Context, Result, ensure};
use process::private_files;
use terminal::call::Call;
use terminal::output::Output;

use crate::credentials::{Authority, KEY_STORE, TRUST_STORE, User};
use crate::{draft, test_cluster};

use layout::{LAYOUT_FILE, Layout};
use machine::Machine;
use request::Request;
use steps::Step;

pub use request::CONTROL;

const CONFIG_FILE: &str = "server.properties";
/// The admin's credential, with which the first controllers are formatted.
const USER_FILE: &str = "admin.scram";
const ACTIVITY: &str = "writing the files of a cluster";

/// Runs the command.
///
/// # Errors
/// Fails if an option is malformed or contradicts the existing files, or the disk fails.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let Some((values, directory)) = CONTROL.read_with_operand(call, out)? else {
        return Ok(ExitCode::SUCCESS);
    };
    let directory = PathBuf::from(directory.unwrap_or_default());
    let request = Request::of(&values)?;
    let (steps, profile) = match directory.join(TRUST_STORE).exists() {
        true => (extend(&directory, &request)?, None),
        false => create(&directory, &request)?,
    };
    let text = || steps.iter().map(Step::text).collect::<Vec<_>>().join("\n");
    out.rows(steps.iter().map(Step::object), text)?;
    if let Some(name) = profile {
        out.heading(&format!("\n# To connect as admin, pass --profile {name} to any command."))?;
    }
    Ok(ExitCode::SUCCESS)
}

/// Writes the files of a new cluster. Also returns the name of the administrator's profile.
fn create(directory: &Path, request: &Request<'_>) -> Result<(Vec<Step>, Option<String>)> {
    let shown = directory.display();
    ensure!(
        request.has_nodes() && !request.renews,
        "{shown} has no certificate authority; to set up a new cluster, name each node with \
         --node ID@HOST"
    );
    let layout = request.layout()?;
    fs::create_dir_all(directory).with_context(|| format!("create {shown}"))?;
    let _lock = draft::lock(directory, ACTIVITY)?;
    let is_empty = draft::is_empty(directory).with_context(|| format!("read {shown}"))?;
    ensure!(is_empty, "{shown} is not empty, and has no {TRUST_STORE} of an earlier run");
    private_files::restrict_folder(directory)?;
    draft::add(directory, |draft| {
        let authority = Authority::create(draft)?;
        let trusted = authority.certificate_pem();
        let admin = User::create_admin(draft, &trusted)?;
        for machine in &layout.machines {
            let folder = create_node(draft, &authority, &layout, machine, request.days)?;
            if machine.voter_id.is_some() {
                private_files::create(&folder.join(USER_FILE), &format!("{}\n", admin.reveal()))?;
            }
        }
        request.users.iter().try_for_each(|user| user.create(draft, &trusted))?;
        private_files::create(&draft.join(LAYOUT_FILE), &layout.text())
    })?;
    let mut steps = Step::install(directory, &layout, &Vec::from_iter(&layout.machines));
    let servers = layout.servers();
    steps.extend(request.users.iter().map(|user| Step::add_user(directory, user, &servers)));
    let id = Some(layout.cluster_id.to_string());
    Ok((steps, User::admin().save_profile(directory, &servers, id, Vec::new())))
}

/// Changes the files of an earlier run. If no change is requested, repeats the steps for all nodes.
fn extend(directory: &Path, request: &Request<'_>) -> Result<Vec<Step>> {
    let _lock = draft::lock(directory, ACTIVITY)?;
    let mut layout = read_layout(directory)?;
    let is_repetition = !request.has_nodes() && !request.renews && request.users.is_empty();
    let mut steps = Vec::new();
    let servers = match &mut layout {
        Some(layout) => {
            request.check_same(layout)?;
            let named = request.machines(layout.port)?;
            add_nodes(directory, layout, &named, request.days)?;
            let is_named =
                |machine: &&Machine| is_repetition || named.iter().any(|it| it.id == machine.id);
            let machines: Vec<_> = layout.machines.iter().filter(is_named).collect();
            steps = Step::install(directory, layout, &machines);
            layout.servers()
        }
        None => {
            ensure!(
                !request.has_nodes() && !is_repetition,
                "{} has no {LAYOUT_FILE}, so only --renew and --user apply; `klamm cluster add` \
                 adds a broker to a test cluster",
                directory.display()
            );
            test_cluster::servers(directory)?
        }
    };
    if request.renews {
        steps.extend(renew(directory, layout.as_ref(), request.days)?);
    }
    for user in &request.users {
        if !user.exists(directory) {
            // Only the certificate is read, because the authority's key may be kept offline.
            let path = directory.join(TRUST_STORE);
            let trusted = fs::read_to_string(&path);
            let trusted = trusted.with_context(|| format!("read {}", path.display()))?;
            draft::add(directory, |draft| user.create(draft, &trusted))?;
        }
        steps.push(Step::add_user(directory, user, &servers));
    }
    Ok(steps)
}

fn read_layout(directory: &Path) -> Result<Option<Layout>> {
    let path = directory.join(LAYOUT_FILE);
    let context = || format!("read {}", path.display());
    match fs::read(&path) {
        Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
        bytes => Layout::parse(&bytes.with_context(context)?).map(Some).with_context(context),
    }
}

/// Writes the folders of the nodes that are new, or whose folder was deleted.
fn add_nodes(directory: &Path, layout: &mut Layout, named: &[Machine], days: u16) -> Result<()> {
    let mut missing = Vec::new();
    for machine in named {
        let is_new = layout.add(machine.clone())?;
        let folder = directory.join(machine.folder_name());
        match folder.exists() {
            true => ensure!(!is_new, "add node {machine}: {} exists", folder.display()),
            false => missing.push(machine.id),
        }
    }
    if missing.is_empty() {
        return Ok(());
    }
    let authority = Authority::open(directory)?;
    draft::add(directory, |draft| {
        for machine in layout.machines.iter().filter(|machine| missing.contains(&machine.id)) {
            create_node(draft, &authority, layout, machine, days)?;
        }
        private_files::create(&draft.join(LAYOUT_FILE), &layout.text())
    })
}

/// Creates the folder of a node, and returns its path.
fn create_node(
    directory: &Path,
    authority: &Authority,
    layout: &Layout,
    machine: &Machine,
    days: u16,
) -> Result<PathBuf> {
    let folder = directory.join(machine.folder_name());
    authority.create_node(
        &folder,
        &layout.names().common_name(machine.id),
        &machine.hosts,
        days,
    )?;
    private_files::create(&folder.join(CONFIG_FILE), &layout.properties(machine))?;
    Ok(folder)
}

fn renew(directory: &Path, layout: Option<&Layout>, days: u16) -> Result<Vec<Step>> {
    let authority = Authority::open(directory)?;
    let nodes: Vec<_> = match layout {
        Some(layout) => {
            let machines = layout.machines.iter();
            machines.map(|it| (directory.join(it.folder_name()), Some((layout, it)))).collect()
        }
        None => {
            test_cluster::folders(directory)?.into_iter().map(|folder| (folder, None)).collect()
        }
    };
    for (folder, _) in &nodes {
        ensure!(
            folder.join(KEY_STORE).exists(),
            "renew certificates: {} has no {KEY_STORE}; copy it back, or delete the folder and \
             repeat the node's --node for a new key",
            folder.display()
        );
    }
    let renewed = nodes.into_iter().map(|(folder, target)| {
        Ok(Step::renew(&folder, authority.renew_node(&folder, days)?, target))
    });
    renewed.collect()
}
