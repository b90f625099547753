//! `klamm metrics`, in place of Kafka's `kafka-jmx`: prints metrics of a node under Kafka's names,
//! once or repeatedly.
//!
//! Unlike Kafka's tool, this tool queries `klamm.metrics.listener`, which has neither encryption
//! nor passwords. The tool prints no rates, so the user must compute rates from the counts.
//! Quantiles are only as precise as the node's histogram buckets.

mod endpoint;
mod object_name;
mod objects;
mod report;
mod samples;

use std::io::{self, Write};
use std::process::ExitCode;
use std::time::{Duration, Instant};

use anyhow::{Result, bail};
use commands_kafka::support::outcome;
use commands_kafka::support::single_value::SingleValue;
use inspection::failure;
use java::DateFormat;
use java::text::comma_list;
use net::clock;
use protocol::Collect;
use terminal::arguments::jopt::{Parsed, Tool};
use terminal::arguments::{OptionSpec, print_version};
use terminal::call::Call;
use terminal::measures::join;
use terminal::output::Output;

use endpoint::Endpoint;
use object_name::ObjectPattern;
use report::{Format, Row};

pub const TOOL: Tool = Tool {
    about: "Prints the metrics of a node, once or periodically.",
    options: &[
        OptionSpec::optional(
            "attributes",
            "NAME,...",
            "Only these attributes, such as Count or Value.",
        ),
        OptionSpec::optional(
            "date-format",
            "FORMAT",
            "The format of times, as for Java's SimpleDateFormat. Default: milliseconds since \
             1970.",
        ),
        OptionSpec::HELP,
        OptionSpec::optional("jmx-auth-prop", "NAME=PASSWORD", "Ignored."),
        OptionSpec::optional("jmx-ssl-enable", "BOOLEAN", "Must be false."),
        OptionSpec::optional(
            "jmx-url",
            "URL",
            "The node's klamm.metrics.listener, as HOST:PORT or a URL. Default: localhost:9404.",
        ),
        OptionSpec::optional(
            "object-name",
            "NAME",
            "Only this object; * and ? are wildcards. Can be repeated.",
        ),
        OptionSpec::optional("one-time", "[BOOLEAN]", "Print once."),
        OptionSpec::optional(
            "report-format",
            "FORMAT",
            "original, properties, csv or tsv. Default: original.",
        ),
        OptionSpec::optional(
            "reporting-interval",
            "MS",
            "Time between reports, or -1 for a single report. Default: 2000.",
        ),
        OptionSpec::VERSION,
        OptionSpec::flag("wait", "Wait until all named objects exist."),
    ],
};

const DEFAULT_URL: &str = "localhost:9404";
const INTERVAL_MS: i32 = 2000;

/// The longest wait for the named objects.
const OBJECTS_TIME: Duration = Duration::from_secs(10);
const RETRY_BACKOFF: Duration = Duration::from_millis(100);

/// Runs the tool, which prints its own failures as Kafka's tool does.
///
/// # Errors
/// Fails if the arguments are invalid.
pub fn run(call: &Call, out: &mut dyn Output) -> Result<ExitCode> {
    let parsed = TOOL.read(&call.program, &call.arguments)?;
    if parsed.values.has("version") {
        return print_version(out);
    }
    outcome::report_outcome(print(&parsed, out), failure::words_of)
}

/// The objects and attributes to print.
struct Query {
    /// An empty list selects all objects.
    objects: Vec<ObjectPattern>,
    attributes: Option<Vec<String>>,
}

fn print(parsed: &Parsed, out: &mut dyn Output) -> Result<()> {
    if parsed.single("jmx-ssl-enable")?.is_some_and(|enabled| enabled != "false") {
        bail!("use --jmx-ssl-enable: nodes serve their metrics without encryption");
    }
    let objects = parsed.values.all("object-name").map(ObjectPattern::parse);
    let attributes = parsed.single("attributes")?;
    let query = Query {
        objects: objects.collect::<Result<_>>()?,
        attributes: attributes.map(|list| list.split(',').map(str::to_owned).collect()),
    };
    let dates = parsed.single("date-format")?.map(DateFormat::new);
    let dates = dates.transpose()?;
    let format = Format::find(parsed.single("report-format")?.unwrap_or_default());
    let interval_ms = parsed.integer("reporting-interval")?.unwrap_or(INTERVAL_MS);
    let interval = u64::try_from(interval_ms).map(Duration::from_millis).ok();
    let interval = interval.filter(|_| !parsed.values.has("one-time"));

    let url = parsed.single("jmx-url")?.unwrap_or(DEFAULT_URL);
    // Programs parse standard output, so this message goes to standard error.
    let _ = writeln!(io::stderr(), "Trying to connect to {url}");
    let endpoint = Endpoint::parse(url);
    let mut response = endpoint.wait()?;
    if parsed.values.has("wait") {
        response = query.wait(&endpoint, response)?;
    }
    let first = query.select(&response);
    if first.is_empty() {
        let names = comma_list(&query.objects);
        bail!("No matched attributes for the queried objects [{names}].");
    }
    out.rows([], || format.header(&first))?;
    let mut row = first.clone();
    loop {
        let start = Instant::now();
        let now_ms = clock::wall_ms();
        if let Some(objects) = out.objects() {
            report::objects(now_ms, &row).try_for_each(|each| objects.print(each))?;
        } else if first.keys().all(|name| row.contains_key(name)) {
            // The columns are those of the first report. A row with missing values is left out.
            row.retain(|name, _| first.contains_key(name));
            let time = dates.as_ref().map(|dates| dates.format(now_ms));
            let time = time.unwrap_or_else(|| now_ms.to_string());
            write!(out, "{}", format.values(&time, &row))?;
        }
        out.flush()?;
        let Some(interval) = interval else {
            return Ok(());
        };
        std::thread::sleep(interval.saturating_sub(start.elapsed()));
        row = query.select(&endpoint.request()?);
    }
}

impl Query {
    /// Waits until the node has an object for each exact name. Names with wildcards are ignored.
    fn wait(&self, endpoint: &Endpoint, mut response: String) -> Result<String> {
        let deadline = Instant::now() + OBJECTS_TIME;
        loop {
            let found = objects::parse(&response);
            let is_missing = |name: &&ObjectPattern| {
                name.is_exact() && !found.keys().any(|object| name.matches(object))
            };
            let missing: Vec<_> = self.objects.iter().filter(is_missing).collect();
            if missing.is_empty() {
                return Ok(response);
            }
            if Instant::now() >= deadline {
                let (ms, names) = (OBJECTS_TIME.as_millis(), join(missing));
                bail!("Could not find all requested object names after {ms} ms. Missing {names}");
            }
            std::thread::sleep(RETRY_BACKOFF);
            response = endpoint.request()?;
        }
    }

    fn select(&self, response: &str) -> Row {
        let is_selected = |object: &object_name::ObjectName| {
            self.objects.is_empty() || self.objects.iter().any(|name| name.matches(object))
        };
        let all = objects::parse(response).into_iter();
        let objects = all.filter(|(object, _)| is_selected(object));
        let values = objects.flat_map(|(object, attributes)| {
            let attributes = attributes.into_iter();
            attributes.filter_map(move |(name, value)| {
                let wanted = self.attributes.as_ref();
                let is_wanted = wanted.is_none_or(|wanted| wanted.contains(&name));
                is_wanted.then(|| (format!("{object}:{name}"), value))
            })
        });
        values.collect_map()
    }
}
