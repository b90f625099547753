//! `klamm cluster decommission`: removes a broker from the cluster, or empties a log directory.
//!
//! Invariants:
//! - The command can be repeated at any point, and then continues.
//! - A broker is unregistered only after it has stopped, and only if it has no replica.

use std::path::Path;
use std::process::ExitCode;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use balance::{Broker, BrokerState, Cause, Partition, Plan};
use balancer::{Limits, Order, OrderKey, Store, Survey, Task};
use client::admin::{ConfigOp, ConfigResource, ConfigSource};
use inspection::TOOL_TIMEOUT;
use inspection::failure::without_classes;
use inspection::quorum::{Quorum, QuorumState};
use process::runtime;
use protocol::{Collect, ErrorCode, Uuid};
use terminal::arguments::argparse::{Parsed, Subcommand};
use terminal::arguments::{OptionSpec, print_help};
use terminal::call::Call;
use terminal::measures::{bytes, count_of};
use terminal::output::Output;
use terminal::{YES, confirm};
use tokio::time::sleep;

use super::{
    Arguments, CONFIG, ID, MAX_DISK_USE, MIN_THROTTLE, SERVER, Session, THROTTLE, plan_report,
    print_outcome, say,
};

pub static TOOL: Subcommand = Subcommand {
    name: "",
    about: "Removes a broker from the cluster: cordons the broker, moves its replicas away, \
            removes its vote, waits until you have stopped the broker, and unregisters it. The \
            broker may already be down.",
    options: &[
        SERVER,
        CONFIG,
        ID,
        DIRECTORY,
        CANCEL,
        NO_WAIT,
        FEWER_RACKS,
        THROTTLE,
        MIN_THROTTLE,
        MAX_DISK_USE,
        YES,
    ],
    exclusive: &[],
};

const DIRECTORY: OptionSpec =
    OptionSpec::optional("log-dir", "PATH", "Only empty this log directory of the broker.");
const CANCEL: OptionSpec = OptionSpec::flag(
    "cancel",
    "Cancel the unfinished copies, and lift the cordon. Replicas that have moved stay where they \
     are.",
);
const NO_WAIT: OptionSpec = OptionSpec::flag(
    "no-wait",
    "Exit once the broker can be stopped. Repeat the command later to unregister the broker.",
);
const FEWER_RACKS: OptionSpec =
    OptionSpec::flag("allow-fewer-racks", "Continue even if a partition then spans fewer racks.");

const CORDON: &str = "cordoned.log.dirs";
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const POLLS_PER_SURVEY: u32 = 15;

struct Decommission<'a> {
    session: &'a Session,
    id: i32,
    directory: Option<&'a str>,
    limits: Limits,
}

/// Runs the tool.
///
/// # Errors
/// Fails if the arguments are wrong, the cluster needs the broker, or the cluster rejects a
/// request.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let values = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { values, .. } => values,
        Parsed::Help(text) => return print_help(&text, out),
    };
    let arguments = Arguments { tool: &TOOL, program: &call.program, values };
    let (id, limits) = (arguments.broker_id()?, arguments.limits()?);
    let directory = arguments.values.last(DIRECTORY.long).map(|path| path.trim_end_matches('/'));
    runtime::run(async {
        let session = arguments.connect().await?;
        let work = Decommission { session: &session, id, directory, limits };
        if arguments.values.has(CANCEL.long) {
            session.target.announce();
            work.cancel(out).await
        } else {
            work.run(&arguments, out).await
        }
    })?;
    Ok(ExitCode::SUCCESS)
}

impl Decommission<'_> {
    async fn run(&self, arguments: &Arguments<'_>, out: &mut dyn Output) -> Result<()> {
        let (id, key) = (self.id, OrderKey::Broker(self.id));
        self.check_subject(&self.survey().await?)?;
        let quorum = if self.directory.is_none() { self.quorum().await? } else { None };
        let mut risks = Vec::from_iter(quorum.map(|it| check_vote(&it, id)).transpose()?.flatten());
        self.session.wait_for_coordinator().await?;
        let (mut survey, mut orders) =
            (self.survey().await?, self.session.store.state().await?.orders);
        let order = self.order(orders.get(&key), &survey).await?;
        let earlier = orders.insert(key, order.clone());
        survey.apply_orders(&orders);
        let plan = survey.plan(key, &order);
        check_plan(&plan, &survey, arguments.values.has(FEWER_RACKS.long))?;
        risks.extend(plan_report::risks(&self.session.cluster, &plan, &survey, self.limits).await);
        confirm(&risks, &arguments.values)?;
        self.session.target.confirm(&format!("decommission {}", self.subject()))?;
        let store = self.session.store.created().await?;
        store.set_order(key, Some(&order)).await?;
        if let Err(error) = self.cordon(&order, &survey).await {
            store.set_order(key, earlier.as_ref()).await?;
            return Err(error);
        }
        let (count, size) = (count_of(plan.moves.len(), "partition"), bytes(plan.copied_bytes()));
        say("draining", &format!("Moving {count} with {size} off {}.", self.subject()), out)?;
        print_outcome(
            &self.session.complete(&store, (key, &order), Some((&plan, &survey)), out).await?,
            out,
        )?;
        let survey = self.drain_again(&store, &order, out).await?;
        if self.directory.is_some() {
            let cancel = self.session.command("decommission", &format!("--id {id} --cancel"));
            let subject = self.subject();
            return Ok(say(
                "empty",
                &format!(
                    "No replica is left on {subject}. Once you have replaced or removed the \
                     directory, lift its cordon with: {cancel}"
                ),
                out,
            )?);
        }
        self.remove_vote(out).await?;
        if survey.running.contains(&id) {
            say("empty", &format!("Broker {id} has no replicas, and can be stopped."), out)?;
            if arguments.values.has(NO_WAIT.long) {
                return Ok(());
            }
            out.heading("Waiting until the broker has stopped")?;
            out.flush()?;
            self.wait_for_stop(&store, &order, out).await?;
            // A controller with `controller.quorum.auto.join.enable` may have become a voter again.
            self.remove_vote(out).await?;
        }
        self.unregister(&store).await?;
        if survey.with_balancer.is_empty() {
            // Klamm's controller removes the cordon along with the registration.
            say(
                "warning",
                &format!("If a new broker gets the id {id}, delete its dynamic {CORDON}."),
                out,
            )?;
        }
        Ok(say("unregistered", &format!("Broker {id} is no longer registered."), out)?)
    }

    fn subject(&self) -> String {
        let broker = format!("broker {}", self.id);
        self.directory.map_or_else(|| broker.clone(), |path| format!("{path} of {broker}"))
    }

    async fn survey(&self) -> Result<Survey> {
        let survey = Survey::of_all(&self.session.cluster).await?;
        survey.require_complete()?;
        Ok(survey)
    }

    fn check_subject(&self, survey: &Survey) -> Result<()> {
        let (id, broker) = (self.id, survey.cluster.broker(self.id));
        ensure!(
            broker.is_some() || self.has_replicas(survey),
            "broker {id} is not registered, and has no replicas"
        );
        ensure!(
            !survey.running.contains(&id) || broker.is_some_and(|it| it.state == BrokerState::Live),
            "broker {id} runs, but does not respond to this client"
        );
        let paths =
            Vec::from_iter(broker.iter().flat_map(|it| &it.directories).map(|it| it.path.as_str()));
        match self.directory {
            Some(_) if paths.is_empty() => {
                bail!("broker {id} must run while one of its directories is emptied")
            }
            Some(path) if !paths.contains(&path) => {
                bail!("broker {id} has no log directory {path}, only {}", paths.join(", "))
            }
            _ => Ok(()),
        }
    }

    fn has_replicas(&self, survey: &Survey) -> bool {
        let directories = survey.cluster.broker(self.id).map_or(&[][..], |it| &it.directories);
        let is_meant = |directory: Option<usize>| {
            self.directory
                .is_none_or(|path| directory.is_some_and(|at| directories[at].path == path))
        };
        let is_on_subject = |partition: &Partition| {
            partition.replica(self.id).is_some_and(|it| is_meant(it.directory))
        };
        survey.cluster.partitions().any(is_on_subject)
            || self.directory.is_none()
                && survey.reassignments.values().any(|it| it.replicas.contains(&self.id))
    }

    /// Returns the order to drain. An open order keeps its id, so that its copies continue.
    async fn order(&self, earlier: Option<&Order>, survey: &Survey) -> Result<Order> {
        let directory = self.directory.map(str::to_owned);
        let earlier_cordon = match earlier.map(|order| &order.task) {
            Some(Task::Drain { directory: other, earlier_cordon })
                if directory.is_none() || *other == directory =>
            {
                earlier_cordon.clone()
            }
            Some(_) if directory.is_some() => bail!(
                "broker {} is already being drained or is in maintenance; end that first",
                self.id
            ),
            _ if !survey.running.contains(&self.id) => None,
            _ => {
                let entries =
                    self.session.cluster.settings(ConfigResource::broker(self.id), false).await?;
                let dynamic = entries
                    .into_iter()
                    .find(|it| it.name == CORDON && it.source == ConfigSource::DynamicBroker);
                dynamic.and_then(|entry| entry.value)
            }
        };
        let order = self.session.order(Task::Drain { directory, earlier_cordon }, self.limits);
        let state = self.session.store.state().await?;
        let open = earlier.filter(|it| it.task == order.task && state.outcome(it).is_none());
        Ok(Order { id: open.map_or(order.id, |it| it.id.clone()), ..order })
    }

    /// Moves any replicas that new topics have put on the broker, and returns a survey without
    /// them.
    async fn drain_again(
        &self,
        store: &Store,
        order: &Order,
        out: &mut dyn Output,
    ) -> Result<Survey> {
        let key = OrderKey::Broker(self.id);
        loop {
            self.require_order(store, order)?;
            let survey = self.survey().await?;
            if !self.has_replicas(&survey) {
                self.require_all_topics(&survey).await?;
                return Ok(survey);
            }
            sleep(POLL_INTERVAL).await;
            let again = self.session.order(order.task.clone(), self.limits);
            store.set_order(key, Some(&again)).await?;
            let problems = self.session.complete(store, (key, &again), None, out).await?.problems;
            ensure!(problems.is_empty(), "{}", problems.join("\n"));
        }
    }

    /// Waits until the broker has stopped. A cluster without cordons may give the broker new
    /// replicas meanwhile, so the whole cluster is surveyed from time to time, and at the end.
    async fn wait_for_stop(
        &self,
        store: &Store,
        order: &Order,
        out: &mut dyn Output,
    ) -> Result<()> {
        while self.drain_again(store, order, out).await?.running.contains(&self.id) {
            for _ in 0..POLLS_PER_SURVEY {
                sleep(POLL_INTERVAL).await;
                self.require_order(store, order)?;
                if !self.session.cluster.node_ids().await?.contains(&self.id) {
                    break;
                }
            }
        }
        Ok(())
    }

    fn require_order(&self, store: &Store, order: &Order) -> Result<()> {
        let stored = store.state()?.orders.remove(&OrderKey::Broker(self.id));
        let is_wanted = stored.is_some_and(|stored| stored.task == order.task);
        ensure!(is_wanted, "someone has canceled the decommission of broker {}", self.id);
        Ok(())
    }

    /// Fails if the broker has replicas of topics that this client may not describe. A broker may
    /// still list the log of a topic that has just been deleted, so the check runs twice.
    async fn require_all_topics(&self, survey: &Survey) -> Result<()> {
        if survey.with_hidden_replicas.contains(&self.id) {
            sleep(POLL_INTERVAL).await;
            ensure!(
                !self.survey().await?.with_hidden_replicas.contains(&self.id),
                "broker {} has replicas of topics that this client may not describe",
                self.id
            );
        }
        Ok(())
    }

    /// Keeps new replicas off the broker or the directory, if the metadata version allows that.
    async fn cordon(&self, order: &Order, survey: &Survey) -> Result<()> {
        let Task::Drain { earlier_cordon, .. } = &order.task else { return Ok(()) };
        let paths = match (self.directory, earlier_cordon.as_deref()) {
            (None, _) | (_, Some("*")) => "*".to_owned(),
            (Some(path), earlier) => {
                let path = &*self.configured_name(path).await?;
                let paths = earlier.unwrap_or_default().split(',').map(str::trim).chain([path]);
                Vec::from_iter(paths.filter(|path| !path.is_empty()).collect_set()).join(",")
            }
        };
        if survey.running.contains(&self.id) {
            self.configure(ConfigOp::set(CORDON, &paths)).await
        } else {
            Ok(())
        }
    }

    /// Returns a directory as the broker's `log.dirs` spells it, which may be a relative path.
    async fn configured_name(&self, path: &str) -> Result<String> {
        let entries = self.session.cluster.settings(ConfigResource::broker(self.id), false).await?;
        let lists =
            entries.into_iter().filter(|it| it.name == "log.dirs").filter_map(|it| it.value);
        let lists = Vec::from_iter(lists);
        let names = lists.iter().flat_map(|list| list.split(',')).map(str::trim);
        let matching =
            names.filter(|name| Path::new(path).ends_with(name.trim_start_matches("./")));
        Ok(matching.max_by_key(|name| name.len()).unwrap_or(path).to_owned())
    }

    async fn lift_cordon(&self, order: &Order) -> Result<()> {
        match &order.task {
            Task::Drain { earlier_cordon: Some(paths), .. } => {
                self.configure(ConfigOp::set(CORDON, paths)).await
            }
            _ => self.configure(ConfigOp::delete(CORDON)).await,
        }
    }

    async fn configure(&self, operation: ConfigOp) -> Result<()> {
        let changes = [(ConfigResource::broker(self.id), vec![operation])];
        let outcomes = self.session.cluster.admin.incremental_alter_configs(&changes).await;
        match outcomes.into_values().next() {
            // A metadata version before 4.3 has no cordons.
            Some(Err(error)) if error.code() != Some(ErrorCode::INVALID_CONFIG) => {
                Err(error).with_context(|| format!("change {CORDON} of broker {}", self.id))
            }
            _ => Ok(()),
        }
    }

    /// Returns the controller quorum, or `None` for a cluster that uses ZooKeeper.
    async fn quorum(&self) -> Result<Option<Quorum>> {
        let probe =
            self.session.cluster.probe().context("this command needs --bootstrap-server")?;
        let address = probe.responding_broker().await.context("no broker responds")?;
        match QuorumState::describe(&probe.with_timeout_min(TOOL_TIMEOUT), &address).await {
            QuorumState::Active(quorum) => Ok(Some(quorum)),
            QuorumState::Missing => bail!("there is no active controller"),
            QuorumState::Unknown(_) => {
                match self.session.cluster.admin.describe_metadata_quorum().await {
                    Err(error) if error.kind() == client::ErrorKind::UnsupportedVersion => Ok(None),
                    described => bail!(
                        "describe the controller quorum: {}",
                        described.err().map_or_else(|| "try again".to_owned(), |it| it.to_string())
                    ),
                }
            }
        }
    }

    async fn remove_vote(&self, out: &mut dyn Output) -> Result<()> {
        let (id, Some(quorum)) = (self.id, self.quorum().await?) else { return Ok(()) };
        let Some(voter) = quorum.voters.iter().find(|voter| voter.id == id) else { return Ok(()) };
        check_vote(&quorum, id)?;
        let removed = self.session.cluster.admin.remove_raft_voter(id, voter.directory_id).await;
        removed.with_context(|| format!("remove the vote of node {id}"))?;
        Ok(say(
            "vote-removed",
            &format!("Node {id} is no longer a voter of the controller quorum."),
            out,
        )?)
    }

    async fn unregister(&self, store: &Store) -> Result<()> {
        match self.session.cluster.admin.unregister_broker(self.id).await {
            Err(error) if error.code() == Some(ErrorCode::BROKER_ID_NOT_REGISTERED) => {}
            // In ZooKeeper, a broker's registration ends with its session.
            Err(error) if error.kind() == client::ErrorKind::UnsupportedVersion => {}
            unregistered => {
                unregistered.with_context(|| format!("unregister broker {}", self.id))?
            }
        }
        store.set_order(OrderKey::Broker(self.id), None).await
    }

    async fn cancel(&self, out: &mut dyn Output) -> Result<()> {
        let (id, key) = (self.id, OrderKey::Broker(self.id));
        let order = self.session.store.state().await?.orders.remove(&key);
        let Some(order) = order.filter(|order| matches!(order.task, Task::Drain { .. })) else {
            return Ok(say("canceled", &format!("Broker {id} is not being decommissioned."), out)?);
        };
        // Lift the cordon first, because the controller refuses to return replicas to a cordoned
        // broker.
        if !self.session.cluster.node_ids().await?.contains(&id) {
            terminal::warn(format_args!(
                "broker {id} is down; when it runs again, check its dynamic {CORDON}"
            ));
        } else if let Err(error) = self.lift_cordon(&order).await {
            let (error, connection) = (without_classes(&error), &self.session.target.options());
            terminal::warn(format_args!(
                "{error}\nBroker {id} stays cordoned. To lift all its cordons, run: klamm configs \
                 {connection} --alter --broker {id} --delete-config {CORDON}"
            ));
        }
        self.session.withdraw(&*self.session.store.created().await?, (key, &order), out).await?;
        Ok(say("canceled", &format!("Canceled the order to {}.", order.describe(key)), out)?)
    }
}

/// Refuses to remove a voter without which the quorum would not work. Returns a warning if the
/// remaining voters could not survive a failure.
fn check_vote(quorum: &Quorum, id: i32) -> Result<Option<String>> {
    let Some(voter) = quorum.voters.iter().find(|voter| voter.id == id) else { return Ok(None) };
    let other_count = quorum.voters.len() - 1;
    ensure!(other_count > 0, "node {id} is the only controller; add another voter first");
    ensure!(
        voter.directory_id != Uuid::ZERO,
        "node {id} is a voter of a static quorum, whose voters cannot be removed. To only empty \
         its broker, use `klamm reassign-partitions --drain-broker {id}`"
    );
    let down_count = quorum.voters_down().filter(|voter| voter.id != id).count();
    ensure!(
        other_count - down_count > other_count / 2,
        "without node {id}, no majority of the voters would be running; start the voters that are \
         down first"
    );
    let voters = count_of(other_count, "voter");
    Ok((other_count < 3)
        .then(|| format!("{voters} will remain, so any controller failure stops the quorum")))
}

/// Refuses a plan that cannot empty the broker, or that makes a partition span fewer racks.
fn check_plan(plan: &Plan, survey: &Survey, allows_fewer_racks: bool) -> Result<()> {
    let maintenance = maintenance_advice(&survey.cluster.brokers);
    // A partition that is being reassigned can move later.
    if let Some(shortfall) = plan.shortfalls.iter().find(|it| it.cause != Cause::Held) {
        let advice = match shortfall.cause {
            // Ending a maintenance is better than keeping fewer replicas.
            Cause::TooFewBrokers if !maintenance.is_empty() => {
                "Add a broker, or end a maintenance."
            }
            Cause::TooFewBrokers => {
                "Add a broker, or lower the replication factor with `klamm reassign-partitions \
                 --replication-factor`."
            }
            Cause::NoSpace => "Add a broker, free disk space, or raise --max-disk-use.",
            Cause::NoLeader => "Start a broker that has these partitions, or delete their topics.",
            _ => "Decommission or uncordon the other broker first.",
        };
        bail!("{shortfall} {advice}{maintenance}");
    }
    let rack_count = |ids: &[i32]| {
        ids.iter().filter_map(|id| Some(&survey.cluster.broker(*id)?.rack)).collect_set().len()
    };
    let mut crowded = plan
        .moves
        .iter()
        .filter(|it| rack_count(&it.brokers()) < rack_count(&it.from).min(it.to.len()));
    match crowded.next().filter(|_| !allows_fewer_racks) {
        Some(first) => bail!(
            "{}, such as {}-{}, would span fewer racks. Add a broker to the same rack, or pass \
             --allow-fewer-racks.{maintenance}",
            count_of(crowded.count() + 1, "partition"),
            first.topic,
            first.partition
        ),
        None => Ok(()),
    }
}

/// Returns a sentence, with a leading space, for each broker that is in maintenance.
fn maintenance_advice(brokers: &[Broker]) -> String {
    let advice = |broker: &Broker| {
        format!(
            " Broker {id} takes no replicas until you end its maintenance with `klamm cluster \
             maintenance --id {id} --end`.",
            id = broker.id
        )
    };
    brokers.iter().filter(|it| it.state == BrokerState::Maintenance).map(advice).collect()
}

#[cfg(test)]
mod tests {
    use inspection::quorum::QuorumReplica;

    use super::*;

    /// Checks the removal of node 1 from voters that have been silent for these times.
    fn refusal(directory_id: Uuid, silences_ms: &[i64]) -> Option<String> {
        let voter = |(id, silent_ms): (i32, &i64)| QuorumReplica {
            id,
            directory_id,
            lag: Some(0),
            silent_ms: Some(*silent_ms),
        };
        let voters = (1..).zip(silences_ms).map(voter).collect();
        let quorum = Quorum { leader_id: 2, leader_epoch: 1, voters, observers: Vec::new() };
        check_vote(&quorum, 1).err().map(|error| error.to_string())
    }

    #[test]
    fn a_refusal_names_only_the_brokers_in_maintenance() {
        let broker = |id, state| Broker { id, state, ..Broker::default() };
        let brokers = [broker(1, BrokerState::Live), broker(2, BrokerState::Maintenance)];
        assert_eq!(maintenance_advice(&brokers[..1]), "");
        assert!(maintenance_advice(&brokers).starts_with(" Broker 2 takes no replicas until"));
    }

    #[test]
    fn a_vote_is_removed_only_from_a_dynamic_quorum_that_keeps_its_majority() {
        let id = Uuid::METADATA_TOPIC;
        assert_eq!(
            [refusal(id, &[0, 0, 0]), refusal(id, &[9000, 0, 0]), refusal(id, &[])],
            [None, None, None]
        );
        assert!(refusal(id, &[0, 0, 9000]).unwrap().contains("no majority"));
        assert!(refusal(id, &[0]).unwrap().contains("only controller"));
        assert!(refusal(Uuid::ZERO, &[0, 0, 0]).unwrap().contains("static quorum"));
    }
}
