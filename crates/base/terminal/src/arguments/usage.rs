//! Usage and help of a tool, from its table of options.

use super::OptionSpec;
use super::argparse::{Subcommand, Tool};
use crate::words::{WIDTH, fill, wrap};

/// The column of explanations.
const INDENT: usize = 24;

/// One line, or a few if there are many subcommands.
pub(super) fn of_tool(program: &str, tool: &Tool) -> String {
    let names: Vec<_> = tool.subcommands.iter().map(|each| each.name).collect();
    let choice = format!("{{{}}}", names.join(","));
    let mut words = words_of(&tool.before);
    // A choice that is too long for a line is left to the list of commands in the help.
    words.push(if INDENT + choice.len() <= WIDTH { choice } else { "COMMAND".to_owned() });
    words.push("...".to_owned());
    fill(&format!("usage: {program}"), words.iter().map(String::as_str), INDENT)
}

pub(super) fn of_subcommand(program: &str, subcommand: &Subcommand) -> String {
    let words = words_of(subcommand);
    let beginning = format!("usage: {program} {}", subcommand.name);
    fill(beginning.trim_end(), words.iter().map(String::as_str), INDENT)
}

/// The options as words of the usage.
fn words_of(subcommand: &Subcommand) -> Vec<String> {
    let is_exclusive = |option: &&OptionSpec| subcommand.exclusive.contains(&option.long);
    let alone = subcommand.options.iter().filter(|option| !is_exclusive(option));
    let mut words = vec!["[-h]".to_owned()];
    for option in alone {
        let word = word_of(option);
        words.push(if option.is_required { word } else { format!("[{word}]") });
    }
    let exclusive = subcommand.options.iter().filter(is_exclusive).map(word_of);
    let exclusive = exclusive.collect::<Vec<_>>().join(" | ");
    if !exclusive.is_empty() {
        let mut options = subcommand.options.iter().filter(is_exclusive);
        let exclusive = match options.any(|option| option.is_required) {
            true => format!("({exclusive})"),
            false => format!("[{exclusive}]"),
        };
        words.extend(exclusive.split_inclusive(" | ").map(|word| word.trim_end().to_owned()));
    }
    words
}

pub(super) fn help_of_tool(program: &str, tool: &Tool) -> String {
    let (usage, about) = (of_tool(program, tool), wrap(tool.about, 0));
    let mut text = format!("{usage}\n\n{about}\n\ncommands:\n");
    for subcommand in tool.subcommands {
        explain(&mut text, subcommand.name, subcommand.about);
    }
    text.push_str("\noptions:\n");
    explain(&mut text, "-h, --help", OptionSpec::HELP.help);
    explain_options(&mut text, tool.before.options);
    text
}

pub(super) fn help_of_subcommand(program: &str, subcommand: &Subcommand) -> String {
    let usage = of_subcommand(program, subcommand);
    let mut text = format!("{usage}\n\n{}\n\noptions:\n", wrap(subcommand.about, 0));
    explain(&mut text, "-h, --help", OptionSpec::HELP.help);
    explain_options(&mut text, subcommand.options);
    text
}

/// The help of a tool without subcommands.
pub fn help_of_options(usage: &str, about: &str, options: &[OptionSpec]) -> String {
    let (usage, about) = (fill("usage:", usage.split(' ').skip(1), INDENT), wrap(about, 0));
    let mut text = format!("{usage}\n\n{about}\n\noptions:\n");
    explain_options(&mut text, options);
    text
}

fn explain_options(text: &mut String, options: &[OptionSpec]) {
    for option in options {
        let value = option.value.map(|value| format!(" {value}")).unwrap_or_default();
        let mut names = format!("--{}{value}", option.long);
        if let Some(short) = option.short {
            names.push_str(&format!(", -{short}{value}"));
        }
        explain(text, &names, option.help);
    }
}

fn word_of(option: &OptionSpec) -> String {
    match option.value {
        Some(value) => format!("--{} {value}", option.long),
        None => format!("--{}", option.long),
    }
}

/// Adds a name and its explanation, beside it or below.
fn explain(text: &mut String, name: &str, explanation: &str) {
    let explanation = wrap(explanation, INDENT);
    let beside = format!("  {name}  ");
    if beside.len() <= INDENT {
        text.push_str(&format!("{beside:INDENT$}{explanation}\n"));
    } else {
        let name = fill(" ", name.split(' '), 4);
        text.push_str(&format!("{name}\n{:INDENT$}{explanation}\n", ""));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SUBCOMMAND: Subcommand = Subcommand {
        name: "format",
        about: "Formats.",
        options: &[
            OptionSpec {
                long: "cluster-id",
                short: Some('t'),
                value: Some("CLUSTER_ID"),
                is_required: true,
                help: "The cluster, whose name is long enough to need a second line of its \
                       own here.",
            },
            OptionSpec {
                long: "quiet",
                short: None,
                value: None,
                is_required: false,
                help: "Say nothing.",
            },
            OptionSpec {
                long: "standalone",
                short: Some('s'),
                value: None,
                is_required: false,
                help: "Alone.",
            },
            OptionSpec {
                long: "voters",
                short: None,
                value: Some("VOTERS"),
                is_required: false,
                help: "Not alone.",
            },
        ],
        exclusive: &["standalone", "voters"],
    };

    #[test]
    fn usage_brackets_what_may_be_left_out_and_bars_what_excludes_each_other() {
        let expected = "usage: tool format [-h] --cluster-id CLUSTER_ID [--quiet] [--standalone |\n\
                        \x20                       --voters VOTERS]";
        assert_eq!(of_subcommand("tool", &SUBCOMMAND), expected);
    }

    #[test]
    fn help_explains_each_option_in_a_column() {
        let expected = "
Formats.

options:
  -h, --help            Show this text.
  --cluster-id CLUSTER_ID, -t CLUSTER_ID
                        The cluster, whose name is long enough to need a second
                        line of its own here.
  --quiet               Say nothing.
  --standalone, -s      Alone.
  --voters VOTERS       Not alone.
";
        let help = help_of_subcommand("tool", &SUBCOMMAND);
        assert!(help.ends_with(expected), "{help}");
    }

    #[test]
    fn a_long_purpose_begins_each_line_at_the_left() {
        let about = "Does much ".repeat(10);
        let help = help_of_options("usage: tool", about.trim_end(), &[]);
        let mut lines = help.lines().skip(2).take_while(|line| !line.is_empty());
        assert!(lines.clone().count() > 1 && lines.all(|line| !line.starts_with(' ')), "{help}");
    }

    #[test]
    fn usage_of_a_tool_names_its_commands() {
        let tool =
            Tool { about: "Does things.", before: Subcommand::NONE, subcommands: &[SUBCOMMAND] };
        assert_eq!(of_tool("tool", &tool), "usage: tool [-h] {format} ...");
        assert!(help_of_tool("tool", &tool).contains("\n  format                Formats.\n"));
    }
}
