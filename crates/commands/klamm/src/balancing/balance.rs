//! `klamm cluster balance`: plans the moves that balance a cluster, executes them, and controls
//! the balancer.

use std::collections::BTreeSet;
use std::fs;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use balancer::{Limits, Order, OrderKey, State, Survey, Task};
use process::runtime;
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::arguments::{OptionSpec, print_help};
use terminal::call::Call;
use terminal::output::Output;
use terminal::{YES, confirm};

use super::{
    Arguments, CONFIG, MAX_DISK_USE, MIN_THROTTLE, SERVER, Session, THROTTLE, plan_report,
    print_outcome, say, status,
};

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Plans the moves that restore missing replicas, spread partitions over racks, and even \
            out the disk use, the writes and the leaders of the brokers. Changes nothing without \
            --execute.",
    options: &[
        SERVER,
        CONFIG,
        OptionSpec::flag("execute", "Make the moves, and wait until they are complete."),
        OptionSpec::flag("status", "Show the balancer's orders, and its current and past moves."),
        OptionSpec::flag("pause", "Start no further moves, for any order. Started moves complete."),
        OptionSpec::flag("resume", "End a pause."),
        OptionSpec::flag("cancel", "Cancel the order of --execute, and its unfinished copies."),
        LEADERS_ONLY,
        EXCLUDE,
        SAMPLE,
        PLAN_FILE,
        THROTTLE,
        MIN_THROTTLE,
        MAX_DISK_USE,
        YES,
    ],
    exclusive: &[],
};

const LEADERS_ONLY: OptionSpec =
    OptionSpec::flag("leaders-only", "Only change leaders, which copies nothing.");
const EXCLUDE: OptionSpec = OptionSpec::optional(
    "exclude-topic",
    "TOPIC,...",
    "Do not move these topics. Can be repeated.",
);
const SAMPLE: OptionSpec = OptionSpec::optional(
    "sample-seconds",
    "SECONDS",
    "The time for which write rates are measured. With 0, the plan ignores rates. Default: 10.",
);
const PLAN_FILE: OptionSpec = OptionSpec::optional(
    "plan-file",
    "FILE",
    "Also write the plan as JSON for reassign-partitions.",
);
const CONTROLS: [&str; 4] = ["status", "pause", "resume", "cancel"];
const SAMPLE_SECONDS: u64 = 10;

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are wrong, the cluster refuses, or the moves leave a rule unmet.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { values, .. } => values,
        Parsed::Help(text) => return print_help(&text, out),
    };
    let arguments = Arguments { tool: &TOOL, program: &call.program, values };
    let control = CONTROLS.into_iter().find(|name| arguments.values.has(name));
    if let Some(control) = control {
        let allowed = [control, SERVER.long, CONFIG.long, YES.long, OptionSpec::PROFILE.long];
        if let Some((other, _)) =
            arguments.values.in_order().find(|(name, _)| !allowed.contains(name))
        {
            return Err(arguments
                .refusal(&format!("--{control} cannot be used with --{other}"))
                .into());
        }
    }
    let seconds = arguments.read(SAMPLE, "a number from 0 to 3600", |text| {
        text.parse().ok().filter(|it| *it <= 3600)
    })?;
    let (limits, seconds) = (arguments.limits()?, seconds.unwrap_or(SAMPLE_SECONDS));
    runtime::run(async {
        let session = arguments.connect().await?;
        if control.is_some_and(|control| control != "status") {
            session.target.announce();
        }
        match control {
            Some("status") => Ok(status::print(&session.store.state().await?, out)?),
            Some("cancel") => cancel(&session, out).await,
            Some(control) => set_paused(&session, control == "pause", out).await,
            None => balance(&session, &arguments, (limits, seconds), out).await,
        }
    })?;
    Ok(ExitCode::SUCCESS)
}

async fn balance(
    session: &Session,
    arguments: &Arguments<'_>,
    (limits, sample_seconds): (Limits, u64),
    out: &mut dyn Output,
) -> Result<()> {
    let values = &arguments.values;
    let excluded = values.all(EXCLUDE.long).flat_map(|list| list.split(','));
    let excluded_topics: BTreeSet<_> = excluded.map(|name| name.trim().to_owned()).collect();
    if sample_seconds > 0 && out.is_terminal() {
        writeln!(out, "Measuring the write rates for {sample_seconds} s")?;
        out.flush()?;
    }
    let mut survey =
        Survey::with_rates(&session.cluster, Duration::from_secs(sample_seconds)).await?;
    survey.require_complete()?;
    if let Some(unknown) =
        excluded_topics.iter().find(|name| !survey.topic_ids.contains_key(name.as_str()))
    {
        bail!("exclude the topic '{unknown}': there is no such topic");
    }
    let state = match session.store.state().await {
        Err(error) if !values.has("execute") => {
            terminal::warn(format_args!(
                "the plan ignores any decommission or maintenance: {error:#}"
            ));
            State::default()
        }
        state => state?,
    };
    let only_leaders = values.has(LEADERS_ONLY.long);
    let order =
        session.order(Task::Balance { only_leaders, excluded_topics, sample_seconds }, limits);
    survey.apply_orders(&state.orders);
    let plan = survey.plan(OrderKey::Cluster, &order);
    plan_report::print(&plan, &survey, limits, out)?;
    if let Some(path) = values.last(PLAN_FILE.long) {
        fs::write(path, plan_report::json(&plan, &survey))
            .with_context(|| format!("write {path}"))?;
    }
    let is_continuing = state.open_orders().any(|(key, _)| *key == OrderKey::Cluster);
    if plan.moves.is_empty() && !(is_continuing && values.has("execute")) {
        return Ok(());
    }
    let risks = plan_report::risks(&session.cluster, &plan, &survey, limits).await;
    if !values.has("execute") {
        risks.iter().for_each(|risk| terminal::warn(format_args!("{risk}")));
        return Ok(out.heading("Nothing was changed. To make these moves, add --execute.")?);
    }
    out.flush()?;
    confirm(&risks, values)?;
    session.target.confirm("make these moves")?;
    // Keep the id of an order that was interrupted, so that its copies continue.
    let earlier =
        state.orders.get(&OrderKey::Cluster).filter(|it| is_continuing && it.task == order.task);
    let order = Order { id: earlier.map_or(order.id, |it| it.id.clone()), ..order };
    let store = session.store.created().await?;
    store.set_order(OrderKey::Cluster, Some(&order)).await?;
    let outcome =
        session.complete(&store, (OrderKey::Cluster, &order), Some((&plan, &survey)), out).await?;
    print_outcome(&outcome, out)
}

async fn cancel(session: &Session, out: &mut dyn Output) -> Result<()> {
    let state = session.store.state().await?;
    let order = state.orders.get(&OrderKey::Cluster).filter(|order| !state.is_settled(&order.id));
    match (order, state.open_orders().next()) {
        (Some(order), _) => {
            session
                .withdraw(&*session.store.created().await?, (OrderKey::Cluster, order), out)
                .await?;
            Ok(say("canceled", "Canceled the balancing. The moves that were complete stay.", out)?)
        }
        (None, Some((OrderKey::Automatic, _))) => {
            bail!(
                "the current moves are automatic; use --pause, or set klamm.balancer.mode=advise \
                 to cancel them"
            )
        }
        (None, Some((key, order))) => bail!(
            "the only open order is to {}; use `klamm cluster decommission --cancel` or `klamm \
             cluster maintenance --end`",
            order.describe(*key)
        ),
        (None, None) if state.is_idle() => Ok(say("canceled", "There is nothing to cancel.", out)?),
        // An earlier cancellation was interrupted.
        (None, None) => {
            session.settle(&*session.store.created().await?, &State::is_idle, None, out).await?;
            Ok(say("canceled", "Completed an earlier cancellation.", out)?)
        }
    }
}

async fn set_paused(session: &Session, is_paused: bool, out: &mut dyn Output) -> Result<()> {
    if is_paused || session.store.state().await?.is_paused {
        session.store.created().await?.set_paused(is_paused).await?;
    }
    Ok(match is_paused {
        true => say(
            "paused",
            "The balancer starts no further moves, not even to heal the cluster, until --resume.",
            out,
        ),
        false => say("resumed", "The balancer is not paused.", out),
    }?)
}
