//! The arguments of `klamm dump-log`, which are those of Kafka's `kafka-dump-log`.

use commands_kafka::support::single_value::SingleValue;
use terminal::arguments::{Grammar, OptionSpec, UsageError, help_of_options, jopt, missing_option};

use super::decoder::{Class, Decoder};

const OPTIONS: &[OptionSpec] = &[
    OptionSpec::optional(
        "files",
        "FILE,...",
        "The log segments, indexes or snapshots to print. Required.",
    ),
    OptionSpec::flag("print-data-log", "Also print the records. Implied by any decoder."),
    OptionSpec::flag(
        "deep-iteration",
        "Print the metadata of each record, without key and value. Deprecated: implied by \
         --print-data-log.",
    ),
    OptionSpec::flag(
        "skip-record-metadata",
        "Print only the key and value of each record, and omit control records.",
    ),
    OptionSpec::optional(
        "max-bytes",
        "SIZE",
        "Maximum bytes to read from each segment. Default: 2147483647.",
    ),
    OptionSpec::optional(
        "max-message-size",
        "SIZE",
        "Maximum size in bytes of a batch that an index entry points to. Default: 5242880.",
    ),
    OptionSpec::flag(
        "verify-index-only",
        "Verify indexes against their segment without printing them.",
    ),
    OptionSpec::flag(
        "index-sanity-check",
        "Run only the index checks that a node runs at startup.",
    ),
    OptionSpec::flag("offsets-decoder", "Decode records of __consumer_offsets."),
    OptionSpec::flag("transaction-log-decoder", "Decode records of __transaction_state."),
    OptionSpec::flag("share-group-state-decoder", "Decode records of __share_group_state."),
    OptionSpec::flag(
        "cluster-metadata-decoder",
        "Decode records of __cluster_metadata or its snapshots.",
    ),
    OptionSpec::flag("remote-log-metadata-decoder", "Decode records of __remote_log_metadata."),
    OptionSpec::optional(
        KEY_DECODER,
        "[CLASS]",
        "The decoder for keys, a class in org.apache.kafka.tools.api: StringDecoder (the default), \
         IntegerDecoder, LongDecoder or DefaultDecoder. Other classes are not supported.",
    ),
    OptionSpec::optional(
        VALUE_DECODER,
        "[CLASS]",
        "The decoder for values; see --key-decoder-class.",
    ),
    OptionSpec::VERSION,
    OptionSpec::HELP,
];

const KEY_DECODER: &str = "key-decoder-class";
const VALUE_DECODER: &str = "value-decoder-class";
const ABOUT: &str = "Prints the contents of a partition's files. They are neither changed nor \
                     locked, so the node may be running.";
pub const GRAMMAR: Grammar = Grammar::of_options(ABOUT, OPTIONS);

const MAX_MESSAGE_BYTES_DEFAULT: i32 = 5 << 20;

#[derive(Debug, PartialEq, Eq)]
pub(super) enum Parsed {
    Dump(DumpArguments),
    Version,
    Help(String),
}

/// The files to print, and the parts of them to show.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct DumpArguments {
    pub(super) files: Vec<String>,
    /// The parts of records to print, or `None` if the records are not read.
    pub(super) records: Option<ShownRecords>,
    /// The maximum number of bytes to read from each segment, or `None` for no limit.
    pub(super) log_bytes_max: Option<u64>,
    /// The largest batch that an index entry may point to, in bytes.
    pub(super) message_bytes_max: u64,
    pub(super) indexes: IndexWork,
}

#[derive(Debug, PartialEq, Eq)]
pub(super) struct ShownRecords {
    /// Whether to print the offset, the timestamp and other metadata, as well as control records.
    pub(super) has_metadata: bool,
    /// The decoder of keys and values, or `None` if they are not printed.
    pub(super) decoder: Option<Decoder>,
}

/// The action to perform on index files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum IndexWork {
    Print,
    Verify,
    CheckSanity,
}

/// Parses the arguments that follow `program`.
pub(super) fn parse(program: &str, arguments: &[String]) -> Result<Parsed, UsageError> {
    let usage = || format!("usage: {program} --files FILE,... [OPTION]...");
    let error = |message: String| UsageError {
        usage: usage(),
        message: format!("{program}: error: {message}"),
        guess: None,
    };
    let parsed = jopt::parse(OPTIONS, arguments).map_err(error)?;
    let values = &parsed.values;
    let help = || help_of_options(&usage(), ABOUT, OPTIONS).trim_end().to_owned();
    if arguments.is_empty() || values.has("help") {
        return Ok(Parsed::Help(help()));
    }
    if values.has("version") {
        return Ok(Parsed::Version);
    }
    if !values.has("files") {
        return Err(UsageError { usage: missing_option("files"), message: help(), guess: None });
    }
    dump_arguments(&parsed).map(Parsed::Dump).map_err(error)
}

fn dump_arguments(parsed: &jopt::Parsed) -> Result<DumpArguments, String> {
    let values = &parsed.values;
    let decoder = decoder(parsed)?;
    let is_deep = decoder.is_some() || values.has("deep-iteration");
    let log_bytes_max = size(parsed, "max-bytes", i32::MAX)?;
    let indexes = if values.has("index-sanity-check") {
        IndexWork::CheckSanity
    } else if values.has("verify-index-only") {
        IndexWork::Verify
    } else {
        IndexWork::Print
    };
    let mut files: Vec<String> =
        single(parsed, "files")?.unwrap_or_default().split(',').map(str::to_owned).collect();
    // Trailing commas are ignored.
    while files.len() > 1 && files.last().is_some_and(String::is_empty) {
        files.pop();
    }
    Ok(DumpArguments {
        files,
        records: is_deep
            .then(|| ShownRecords { has_metadata: !values.has("skip-record-metadata"), decoder }),
        log_bytes_max: (log_bytes_max != i32::MAX as u64).then_some(log_bytes_max),
        message_bytes_max: size(parsed, "max-message-size", MAX_MESSAGE_BYTES_DEFAULT)?,
        indexes,
    })
}

/// Returns the first decoder of this list that the options select. The decoder classes apply only
/// if the options select none of these decoders.
fn decoder(parsed: &jopt::Parsed) -> Result<Option<Decoder>, String> {
    let values = &parsed.values;
    for (option, decoder) in [
        ("offsets-decoder", Decoder::Offsets),
        ("transaction-log-decoder", Decoder::TransactionLog),
        ("cluster-metadata-decoder", Decoder::ClusterMetadata),
        ("remote-log-metadata-decoder", Decoder::RemoteLogMetadata),
        ("share-group-state-decoder", Decoder::ShareGroupState),
    ] {
        if values.has(option) {
            return Ok(Some(decoder));
        }
    }
    let key = class(parsed, KEY_DECODER)?;
    let value = class(parsed, VALUE_DECODER)?;
    let is_shown = values.has("print-data-log") || key.is_some() || value.is_some();
    Ok(is_shown.then(|| Decoder::Classes {
        key: key.unwrap_or(Class::String),
        value: value.unwrap_or(Class::String),
    }))
}

/// Returns the class that the option names, or the default class if the option has no value.
fn class(parsed: &jopt::Parsed, option: &str) -> Result<Option<Class>, String> {
    let name = match single(parsed, option)? {
        None => return Ok(None),
        Some("") => return Ok(Some(Class::String)),
        Some(name) => name,
    };
    Class::of_name(name).map(Some).ok_or_else(|| {
        format!(
            "the class {name} of --{option} cannot be loaded: only StringDecoder, \
             IntegerDecoder, LongDecoder and DefaultDecoder of org.apache.kafka.tools.api are \
             built in"
        )
    })
}

fn size(parsed: &jopt::Parsed, option: &str, default: i32) -> Result<u64, String> {
    let number = parsed.integer(option).map_err(|error| error.message)?;
    let number = number.unwrap_or(default);
    u64::try_from(number).map_err(|_| format!("the size {number} of option {option} is negative"))
}

fn single<'a>(parsed: &'a jopt::Parsed, option: &str) -> Result<Option<&'a str>, String> {
    parsed.single(option).map_err(|error| error.message)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn words(line: &str) -> Vec<String> {
        line.split_whitespace().map(str::to_owned).collect()
    }

    fn parse_line(line: &str) -> Result<Parsed, UsageError> {
        parse("tool", &words(line))
    }

    fn dump(line: &str) -> DumpArguments {
        match parse_line(line) {
            Ok(Parsed::Dump(arguments)) => arguments,
            other => panic!("{line}: {other:?}"),
        }
    }

    #[test]
    fn records_are_shown_when_an_option_requests_them() {
        let check = |line: &str, records| assert_eq!(dump(line).records, records, "{line}");
        let classes = |key, value| Some(Decoder::Classes { key, value });
        let shown = |has_metadata, decoder| Some(ShownRecords { has_metadata, decoder });
        let text = classes(Class::String, Class::String);
        check("--files a", None);
        check("--files a --skip-record-metadata", None);
        check("--files a --deep-iteration", shown(true, None));
        check("--files a --print-data-log", shown(true, text));
        check(
            "--files a --value-decoder-class org.apache.kafka.tools.api.LongDecoder",
            shown(true, classes(Class::String, Class::Long)),
        );
        check(
            "--key-decoder-class --files a --skip-record-metadata",
            shown(false, classes(Class::String, Class::String)),
        );
        check(
            "--files a --share-group-state-decoder --offsets-decoder --print-data-log",
            shown(true, Some(Decoder::Offsets)),
        );
    }

    #[test]
    fn files_are_separated_by_commas() {
        assert_eq!(dump("--files a,b,,c,,").files, ["a", "b", "", "c"]);
        assert_eq!(dump("--files=a").files, ["a"]);
    }

    #[test]
    fn sizes_are_numbers() {
        assert_eq!(dump("--files a").log_bytes_max, None);
        assert_eq!(dump("--files a --max-bytes 7").log_bytes_max, Some(7));
        assert_eq!(dump("--files a --max-message-size 7").message_bytes_max, 7);
        let check = |line: &str, end: &str| {
            let message = parse_line(line).unwrap_err().message;
            assert!(message.ends_with(end), "{message}");
        };
        check("--files a --max-bytes x", "Cannot parse argument 'x' of option max-bytes");
        check("--files a --max-bytes -1", "option max-bytes is negative");
    }

    #[test]
    fn a_class_that_is_not_built_in_is_refused() {
        let error = parse_line("--files a --value-decoder-class com.example.Own").unwrap_err();
        let start = "tool: error: the class com.example.Own of --value-decoder-class cannot";
        assert!(error.message.starts_with(start), "{error}");
    }

    #[test]
    fn without_files_there_is_help() {
        let help = |line: &str| match parse_line(line) {
            Ok(Parsed::Help(text)) => text,
            other => panic!("{line}: {other:?}"),
        };
        assert!(help("").starts_with("usage: tool --files"));
        assert!(help("--help --files a").starts_with("usage: tool --files"));
        let refusal = parse_line("--print-data-log").unwrap_err().to_string();
        assert!(refusal.starts_with("Missing required argument \"[files]\"\nusage: tool "));
        assert_eq!(parse_line("--version"), Ok(Parsed::Version));
    }
}
