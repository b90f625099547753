//! `klamm transactions` (`kafka-transactions`): shows transactions as coordinators and partitions
//! know them, and aborts hanging transactions (KIP-664).
//!
//! Brokers and partitions are sorted, whereas Kafka's tool prints them in hash table order. Unlike
//! in Kafka's tool, `forceTerminateTransaction` also accepts `--transactional-id`.

mod abort;
mod hanging;
mod options;
mod tables;

use std::fmt::Display;
use std::process::ExitCode;

use anyhow::{Result, anyhow};
use client::admin::{ActiveProducer, DescribedTransaction, TransactionFilter};
use client::{Admin, ErrorKind, TopicPartition};
use inspection::failure;
use net::clock;
use process::runtime;
use protocol::ErrorCode;
use target::Target;
use target::cluster::{self, FirstCall};
use terminal::arguments::argparse::Parsed;
use terminal::arguments::{UsageError, Values, print_help};
use terminal::call::Call;
use terminal::output::Output;

use crate::support::outcome;

use abort::Abort;
use hanging::Search;
pub use options::TOOL;

/// The subcommand with its arguments.
#[derive(Debug, PartialEq, Eq)]
enum Action {
    List(TransactionFilter),
    Describe { id: String },
    DescribeProducers { partition: TopicPartition, broker_id: Option<i32> },
    Abort(Abort),
    FindHanging(Search),
    Terminate { id: String },
}

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let (subcommand, values) = match TOOL.parse(&call.program, &call.arguments)? {
        Parsed::Run { subcommand, values } => (subcommand, values),
        Parsed::Help(text) => return print_help(&text, out),
    };
    let action = Action::read(&call.program, subcommand, &values)?;
    let outcome = action.and_then(|action| {
        let target = Target::of_options(&values)
            .map_err(|error| failed("Failed to load admin client properties", &error))?;
        runtime::run(action.execute(&target, out))
    });
    outcome::report_outcome(outcome, failure::words_of)
}

impl Action {
    /// Reads the action from the arguments. The inner error is an invalid combination of options.
    ///
    /// # Errors
    /// Fails if a value is not a number.
    fn read(program: &str, subcommand: &str, values: &Values) -> Result<Result<Self>, UsageError> {
        let given = (subcommand, values);
        let integer = |long| TOOL.integer(program, given, long);
        let long = |name| TOOL.number::<i64>(program, given, name, "Long");
        let text = |long| values.last(long).map(str::to_owned);
        let topic = text("topic");
        let index = integer("partition")?;
        let partition =
            TopicPartition::new(topic.clone().unwrap_or_default(), index.unwrap_or_default());
        Ok(Ok(match subcommand {
            "list" => Self::List(TransactionFilter {
                open_ms: long("duration-filter")?,
                id_pattern: text("transactional-id-pattern"),
                ..TransactionFilter::default()
            }),
            "describe" => Self::Describe { id: text("transactional-id").unwrap_or_default() },
            "describe-producers" => {
                Self::DescribeProducers { partition, broker_id: integer("broker-id")? }
            }
            "abort" => {
                let start_offset = long("start-offset")?;
                let producer_id = long("producer-id")?;
                let producer_epoch =
                    TOOL.number::<i16>(program, given, "producer-epoch", "Short")?;
                let coordinator_epoch = integer("coordinator-epoch")?;
                let producer = (producer_id, producer_epoch, coordinator_epoch);
                return Ok(Abort::of(partition, start_offset, producer).map(Self::Abort));
            }
            "find-hanging" => {
                let minutes = integer("max-transaction-timeout")?;
                let broker_id = integer("broker-id")?;
                return Ok(Search::of(broker_id, (topic, index), minutes).map(Self::FindHanging));
            }
            _ => {
                let id = text("transactionalId").or_else(|| text("transactional-id"));
                Self::Terminate { id: id.unwrap_or_default() }
            }
        }))
    }

    async fn execute(self, target: &Target, out: &mut dyn Output) -> Result<()> {
        match self {
            Self::List(filter) => {
                let listed = async {
                    let admin = connect(target, "listTransactions(api=METADATA)").await?;
                    anyhow::Ok(admin.list_transactions(&filter).await?)
                };
                let listed = listed.await;
                let listed =
                    listed.map_err(|error| failed("Failed to list transactions", &error))?;
                out.table(&tables::listed(&listed))?;
            }
            Self::Describe { id } => {
                let described = async {
                    let first = "describeTransactions(api=FIND_COORDINATOR)";
                    let admin = connect(target, first).await?;
                    anyhow::Ok(describe(&admin, &id).await?)
                };
                let described = described.await.map_err(|error| {
                    let what = "Failed to describe transaction state of transactional-id";
                    failed(format_args!("{what} `{id}`"), &error)
                })?;
                out.table(&tables::described(&id, &described, clock::wall_ms()))?;
            }
            Self::DescribeProducers { partition, broker_id } => {
                let described = async {
                    let first = match broker_id {
                        Some(_) => "describeProducers(api=DESCRIBE_PRODUCERS)",
                        None => "describeProducers(api=METADATA)",
                    };
                    let admin = connect(target, first).await?;
                    producers_of(&admin, &partition, broker_id).await
                };
                let described = described.await.map_err(|error| {
                    let whom = broker_id.map(|id| format!("broker {id}"));
                    let whom = whom.as_deref().unwrap_or("leader");
                    let what = "Failed to describe producers for partition";
                    failed(format_args!("{what} {partition} on {whom}"), &error)
                })?;
                out.table(&tables::producers(&described))?;
            }
            Self::Abort(abort) => abort.execute(target).await?,
            Self::FindHanging(search) => {
                let now_ms = clock::wall_ms();
                let found = search.execute(target, now_ms).await?;
                out.table(&tables::hanging(&found, now_ms))?;
            }
            Self::Terminate { id } => {
                let terminated = async {
                    let admin = connect(target, "fenceProducer(api=FIND_COORDINATOR)").await?;
                    terminate(&admin, &id).await
                };
                terminated.await.map_err(|error| {
                    failed(format_args!("Failed to force terminate transactionalId `{id}`"), &error)
                })?;
            }
        }
        Ok(())
    }
}

async fn connect(target: &Target, first: &'static str) -> Result<Admin> {
    cluster::admin(target, FirstCall::new(first)).await
}

async fn describe(admin: &Admin, id: &str) -> client::Result<DescribedTransaction> {
    let unknown = || Err(client::Error::broker(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND, None));
    admin.describe_transactions(&[id]).await.remove(id).unwrap_or_else(unknown)
}

/// Ends the transaction of a transactional id, and warns if the id is unknown. Fencing creates an
/// unknown id, so a typo would otherwise go unnoticed.
async fn terminate(admin: &Admin, id: &str) -> Result<()> {
    match describe(admin, id).await {
        Err(error) if error.code() == Some(ErrorCode::TRANSACTIONAL_ID_NOT_FOUND) => {
            terminal::warn(format_args!("transactional id {id} has no transaction"));
        }
        // The coordinator has not responded, so do not wait for a second timeout.
        Err(error) if error.kind() == ErrorKind::Timeout => return Err(error.into()),
        _ => {}
    }
    Ok(admin.force_terminate_transaction(id).await?)
}

async fn producers_of(
    admin: &Admin,
    partition: &TopicPartition,
    broker_id: Option<i32>,
) -> Result<Vec<ActiveProducer>> {
    let mut described = admin.describe_producers(std::slice::from_ref(partition), broker_id).await;
    Ok(described.remove(partition).transpose()?.unwrap_or_default())
}

/// Builds the error for a failed step, in the format of Kafka's tool.
fn failed(what: impl Display, error: &anyhow::Error) -> anyhow::Error {
    let words = failure::words_of(error);
    anyhow!("{what}: {words}. Enable debug logging for additional detail.")
}

#[cfg(test)]
mod tests {
    use client::exception::Exception;

    use super::*;
    use crate::testing::words;

    fn read(line: &str) -> Result<Action, String> {
        let line = format!("--bootstrap-server a:1 {line}");
        let parsed = TOOL.parse("tool", &words(&line)).map_err(|error| error.message)?;
        let Parsed::Run { subcommand, values } = parsed else {
            panic!("{line}: {parsed:?}");
        };
        let action = Action::read("tool", subcommand, &values).map_err(|error| error.message)?;
        action.map_err(|error| error.to_string())
    }

    #[test]
    fn transactions_are_listed_by_age_and_by_name() {
        let check = |line, filter| assert_eq!(read(line), Ok(Action::List(filter)), "{line}");
        check("list", TransactionFilter::default());
        let filter = TransactionFilter {
            open_ms: Some(-1),
            id_pattern: Some("shop-.*".to_owned()),
            producer_ids: Vec::new(),
        };
        check("list --duration-filter -1 --transactional-id-pattern shop-.*", filter);
    }

    #[test]
    fn a_transaction_is_terminated_under_either_spelling() {
        for line in ["--transactionalId a", "--transactional-id a"] {
            let line = format!("forceTerminateTransaction {line}");
            assert_eq!(read(&line), Ok(Action::Terminate { id: "a".to_owned() }));
        }
    }

    #[test]
    fn numbers_that_are_none_are_refused_with_their_type() {
        let check = |line: &str, expected: &str| {
            assert_eq!(read(line), Err(format!("tool: error: argument {expected}")), "{line}");
        };
        check(
            "describe-producers --topic a --partition x",
            "--partition: could not convert 'x' to Integer (For input string: \"x\")",
        );
        check(
            "list --duration-filter soon",
            "--duration-filter: could not convert 'soon' to Long (For input string: \"soon\")",
        );
        check(
            "abort --topic a --partition 0 --producer-epoch 99999",
            "--producer-epoch: could not convert '99999' to Short (Value out of range. \
             Value:\"99999\" Radix:10)",
        );
    }

    #[test]
    fn a_failure_ends_as_that_of_kafkas_tool() {
        let error = Exception { class: "TimeoutException", message: "No answer".to_owned() };
        let expected =
            "Failed to list transactions: No answer. Enable debug logging for additional detail.";
        assert_eq!(failed("Failed to list transactions", &error.into()).to_string(), expected);
    }
}
