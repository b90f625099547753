//! `klamm connectors delete`, which also offers to drop a PostgreSQL source's replication slot.
//!
//! Invariant: a slot is dropped only on request, and before its connector is deleted, because the
//! worker needs the connector's login.

use std::process::ExitCode;

use anyhow::{Context, Error, Result};
use inspection::connector_resources::{DROP_WARNING, Resources, slot_name};
use process::Control;
use rest::Method;
use terminal::arguments::OptionSpec;
use terminal::call::Call;
use terminal::output::Output;
use terminal::{Style, ask, is_interactive};

use super::session::{self, Session, connector_path, options, report};

const DROP_SLOT: OptionSpec = OptionSpec::flag(
    "drop-slot",
    "Also drop a PostgreSQL source's replication slot, and a publication that only it uses.",
);
const KEEP_SLOT: OptionSpec =
    OptionSpec::flag("keep-slot", "Keep the slot without asking. This is the default in scripts.");

pub const CONTROL: Control = Control {
    about: "Deletes connectors. Their offsets remain, for a new connector of the same name.",
    options: options![DROP_SLOT, KEEP_SLOT, target::YES],
    operand: "CONNECTOR...",
};

pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    session::run(&CONTROL, call, out, |session, out| {
        session.values.exclude(DROP_SLOT.long, &[KEEP_SLOT.long]).map_err(Error::msg)?;
        session.confirm(&format!("delete {}", session.operands.join(", ")))?;
        for name in &session.operands {
            let resources = list(session, name)?;
            let drops = session.values.has(DROP_SLOT.long) || offer(session, name, &resources)?;
            if drops {
                drop_exclusive(session, name, &resources, out)?;
            }
            session.send(Method::DELETE, &connector_path(name, ""), "")?;
            report(out, name, "deleted")?;
            out.flush()?;
            for notice in resources.notices(drops) {
                terminal::complain(&format!("WARN {notice}"), "WARN", Style::Warning);
            }
        }
        Ok(ExitCode::SUCCESS)
    })
}

fn list(session: &Session, name: &str) -> Result<Resources> {
    let config = session.get(&connector_path(name, "/config"))?;
    let Some(slot) = slot_name(&config) else { return Ok(Resources::default()) };
    let listing = session.get(&connector_path(name, "/resources"));
    Ok(Resources::new(slot, listing.map_err(|error| format!("{error:#}"))))
}

/// Asks the person at the terminal whether to drop the resources.
fn offer(session: &Session, name: &str, resources: &Resources) -> Result<bool> {
    let can_drop = matches!(resources.drop_request(), Ok(Some(_)));
    if !can_drop || session.values.has(KEEP_SLOT.long) || !is_interactive() {
        return Ok(false);
    }
    let names = Vec::from_iter(resources.exclusive().map(ToString::to_string)).join(" and ");
    ask(&format!(
        "Connector {name} uses {names}. A slot that nobody reads keeps WAL until the database's \
         disk is full. {DROP_WARNING}\nDrop {names}?"
    ))
}

fn drop_exclusive(
    session: &Session,
    name: &str,
    resources: &Resources,
    out: &mut dyn Output,
) -> Result<()> {
    let request = resources.drop_request().with_context(|| format!("{name} was not deleted"))?;
    let Some(request) = request else { return Ok(()) };
    session.send(Method::PUT, &connector_path(name, "/stop"), "")?;
    let path = connector_path(name, "/resources/drop");
    let dropped = session.send(Method::POST, &path, &request.to_string());
    dropped.with_context(|| format!("{name} was stopped, but not deleted"))?;
    resources.exclusive().try_for_each(|resource| report(out, name, &format!("dropped {resource}")))
}
