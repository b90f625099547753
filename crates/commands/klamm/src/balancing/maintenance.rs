//! `klamm cluster maintenance`: moves the leaders off a broker, and later returns them.
//!
//! The broker is not cordoned, because the controller would then refuse to reorder its replicas.

use std::process::ExitCode;

use anyhow::{Result, bail, ensure};
use balance::BrokerState;
use balancer::{Limits, OrderKey, Survey, Task};
use process::runtime;
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::arguments::{OptionSpec, print_help};
use terminal::call::Call;
use terminal::output::Output;
use terminal::{YES, confirm};

use super::{Arguments, CONFIG, ID, SERVER, Session, plan_report, print_outcome, say};

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Moves the leaders off a broker, which keeps its replicas. Until the maintenance ends, \
            the balancer does not rebuild those replicas, however long the broker is down.",
    options: &[SERVER, CONFIG, ID, END, YES],
    exclusive: &[],
};

const END: OptionSpec =
    OptionSpec::flag("end", "End the maintenance, and return the leaders to the broker.");

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are wrong, a request fails, or the broker has to keep a leader.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { values, .. } => values,
        Parsed::Help(text) => return print_help(&text, out),
    };
    let arguments = Arguments { tool: &TOOL, program: &call.program, values };
    let id = arguments.broker_id()?;
    runtime::run(async {
        let session = arguments.connect().await?;
        session.target.announce();
        match arguments.values.has(END.long) {
            true => end(&session, id, out).await,
            false => begin(&session, id, &arguments, out).await,
        }
    })?;
    Ok(ExitCode::SUCCESS)
}

async fn begin(
    session: &Session,
    id: i32,
    arguments: &Arguments<'_>,
    out: &mut dyn Output,
) -> Result<()> {
    session.wait_for_coordinator().await?;
    let (key, mut survey) = (OrderKey::Broker(id), Survey::of_all(&session.cluster).await?);
    ensure!(survey.cluster.broker(id).is_some(), "broker {id} is not registered");
    let (mut orders, mut led) = (session.store.state().await?.orders, survey.preferring(id));
    match orders.remove(&key).map(|order| order.task) {
        Some(Task::Maintain { led: earlier } | Task::Return { led: earlier }) => {
            for (topic, indexes) in earlier {
                let all = led.entry(topic).or_default();
                all.extend(indexes);
                all.sort_unstable();
                all.dedup();
            }
        }
        Some(_) => {
            let cancel = session.command("decommission", &format!("--id {id} --cancel"));
            bail!("broker {id} is being decommissioned; to end that first, run: {cancel}");
        }
        None => {}
    }
    let order = session.order(Task::Maintain { led }, Limits::default());
    orders.insert(key, order.clone());
    survey.apply_orders(&orders);
    let plan = survey.plan(key, &order);
    confirm(
        &plan_report::risks(&session.cluster, &plan, &survey, order.limits).await,
        &arguments.values,
    )?;
    let store = session.store.created().await?;
    store.set_order(key, Some(&order)).await?;
    let outcome = session.complete(&store, (key, &order), Some((&plan, &survey)), out).await?;
    let end = session.command("maintenance", &format!("--id {id} --end"));
    say(
        "maintenance",
        &format!("Broker {id} is in maintenance. To end the maintenance, run: {end}"),
        out,
    )?;
    print_outcome(&outcome, out)
}

async fn end(session: &Session, id: i32, out: &mut dyn Output) -> Result<()> {
    let key = OrderKey::Broker(id);
    let task = session.store.state().await?.orders.remove(&key).map(|order| order.task);
    let Some(Task::Maintain { led } | Task::Return { led }) = task else {
        return Ok(say("ended", &format!("Broker {id} is not in maintenance."), out)?);
    };
    let survey = Survey::of_all(&session.cluster).await?;
    ensure!(
        survey.cluster.broker(id).is_none_or(|broker| broker.state == BrokerState::Live),
        "broker {id} is down, and cannot take its leaders back. Start the broker, or if it is \
         gone for good, run: {}",
        session.command("decommission", &format!("--id {id}"))
    );
    let (order, store) =
        (session.order(Task::Return { led }, Limits::default()), session.store.created().await?);
    store.set_order(key, Some(&order)).await?;
    let outcome = session.complete(&store, (key, &order), None, out).await?;
    store.set_order(key, None).await?;
    say("ended", &format!("The maintenance of broker {id} has ended."), out)?;
    print_outcome(&outcome, out)
}
