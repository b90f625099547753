//! The profile of a secured test cluster, and the commands to try after a start.

use anyhow::Result;
use target::local;
use target::profiles::Store;
use terminal::arguments::Values;
use terminal::words::quote;

use super::create::EXAMPLE_USER;
use super::directory::ClusterDirectory;
use super::parts::Part;
use super::{DATA, directory_of};
use crate::credentials::User;

/// Saves the admin's profile with the cluster's parts, and returns its name.
pub(super) fn save(cluster: &ClusterDirectory, servers: &str) -> Result<Option<String>> {
    let mut services = Vec::new();
    for part in Part::ALL {
        if let Some((service, url)) = part.service().zip(part.url(cluster)?) {
            services.push((service.url_key(), url));
            services
                .extend(part.login(cluster)?.map(|it| (service.user_key(), it.reveal().clone())));
        }
    }
    let id = local::cluster_id(servers);
    Ok(User::admin().save_profile(&cluster.path, servers, id, services))
}

/// Returns the commands to try next. `profile` names the admin's profile of a secured cluster.
pub(super) fn next_commands(
    cluster: &ClusterDirectory,
    (servers, profile): (&str, Option<&str>),
    values: &Values,
) -> Result<String> {
    let directory = directory_of(values);
    let admin = match profile {
        Some(name) => format!(" --profile {name}"),
        None if cluster.is_secure() => format!(" {}", User::admin().connection(directory, servers)),
        None if is_default_cluster() => String::new(),
        None => format!(" --bootstrap-server {servers}"),
    };
    let mut lines = vec![format!("klamm topics create hello{admin}")];
    let (mut client, mut group) = (admin.clone(), "");
    if cluster.is_secure() {
        let user = User::named(EXAMPLE_USER)?;
        (client, group) = (format!(" {}", user.connection(directory, servers)), " --group hello");
        lines.push(user.add_command(directory, servers));
        lines.push(format!(
            "klamm acls{admin} --add --allow-principal User:{EXAMPLE_USER} --producer --consumer \
             --topic hello{group}"
        ));
    }
    let data = values.last(DATA.long).map(|path| format!(" --data {}", quote(path)));
    lines.extend([
        format!("klamm produce hello{client}"),
        format!("klamm consume hello{client}{group} --all"),
        format!("klamm cluster health{admin}"),
        format!("klamm cluster stop{}", data.unwrap_or_default()),
    ]);
    Ok(format!("\n{}", lines.join("\n")))
}

/// Whether a short command without an address uses the one cluster on this machine.
fn is_default_cluster() -> bool {
    let has_no_profile = Store::read().is_ok_and(|store| store.default_name().is_none());
    has_no_profile && local::servers().is_ok()
}
