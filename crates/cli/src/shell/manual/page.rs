//! Builds the program's page, which lists the commands, and each command's page with its options.

use terminal::arguments::{OptionSpec, with_common};

use super::roff::Page;
use crate::shell::commands::{self, Command, PROGRAM};
use crate::shell::headings::HEADINGS;

/// The name of the page of a command, such as `klamm-topics`.
pub(super) fn name(command: &Command) -> String {
    let joined = command.words.join("-");
    // `schema-registry start` must not overwrite the page of `schema-registry-start`.
    let is_taken =
        commands::all().any(|other| other.words != command.words && other.words == [&*joined]);
    format!("{PROGRAM}-{}", if is_taken { command.tool } else { &joined })
}

pub(super) fn of_program() -> String {
    let mut page =
        Page::new(&[PROGRAM], "event streaming platform that takes Apache Kafka's place");
    page.section("SYNOPSIS");
    page.synopsis(PROGRAM, "COMMAND [ARGUMENT]...");
    page.synopsis("klamm help", "[COMMAND]");
    page.synopsis("klamm --version", "");
    page.section("DESCRIPTION");
    page.paragraph(
        "One program is the node and all of its tools. A link to it with the name of one of Apache \
         Kafka's tools, such as kafka-topics or kafka-topics.sh, is that tool.",
    );
    page.section("COMMANDS");
    for heading in HEADINGS {
        page.subsection(heading.title);
        for command in heading.commands() {
            page.term(&[(&command.words.join(" "), None)], command.about);
        }
    }
    page.section("OPTIONS");
    page.paragraph("Every command takes these:");
    options(&mut page, with_common(&[]));
    page.section("ENVIRONMENT");
    page.term(
        &[("NO_COLOR", None)],
        "If it is set and not empty, nothing is colored. Colors are for terminals only.",
    );
    page.term(&[("TERM", None)], "A terminal that is dumb gets neither colors nor progress.");
    see_also(&mut page, commands::all().map(name));
    page.finish()
}

pub(super) fn of_command(command: &Command) -> String {
    let grammar = &command.grammar;
    let mut page = Page::new(&[&name(command), command.tool], command.about);
    let words = format!("{PROGRAM} {}", command.words.join(" "));
    page.section("SYNOPSIS");
    if grammar.subcommands.is_empty() {
        page.synopsis(&words, format!("[OPTION]... {}", grammar.operands).trim_end());
    }
    for subcommand in grammar.subcommands {
        let before = match grammar.options {
            [] => "",
            _ => " [OPTION]...",
        };
        page.synopsis(&format!("{words}{before} {}", subcommand.name), "[OPTION]...");
    }
    page.section("DESCRIPTION");
    page.paragraph(grammar.about);
    page.section("OPTIONS");
    options(&mut page, with_common(grammar.options));
    if !grammar.subcommands.is_empty() {
        page.section("COMMANDS");
    }
    for subcommand in grammar.subcommands {
        page.subsection(subcommand.name);
        page.text(subcommand.about);
        options(&mut page, subcommand.options.iter());
    }
    see_also(&mut page, [PROGRAM.to_owned()].into_iter());
    page.finish()
}

fn options(page: &mut Page, options: impl Iterator<Item = &'static OptionSpec>) {
    for option in options {
        let short = option.short.map(|short| format!("-{short}"));
        let long = format!("--{}", option.long);
        let names = short.as_deref().into_iter().chain([&*long]);
        let names: Vec<_> = names.map(|name| (name, option.value)).collect();
        page.term(&names, option.help);
    }
}

fn see_also(page: &mut Page, names: impl Iterator<Item = String>) {
    let names: Vec<_> = names.map(|name| format!("{name}(1)")).collect();
    page.section("SEE ALSO");
    page.text(&names.join(", "));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_command_and_option_has_its_place() {
        let program = of_program();
        for command in commands::all() {
            let words = command.words.join(" ").replace('-', "\\-");
            assert!(program.contains(&format!("\n\\fB{words}\\fR\n")), "{words}");
            let page = of_command(command);
            let subcommands = command.grammar.subcommands.iter();
            let tables = subcommands.map(|subcommand| {
                let name = subcommand.name.replace('-', "\\-");
                assert!(page.contains(&format!("\n.SS {name}\n")), "{words} {name}");
                subcommand.options
            });
            for option in tables.chain([command.grammar.options]).flatten() {
                let option = format!("\\fB\\-\\-{}\\fR", option.long.replace('-', "\\-"));
                assert!(page.contains(&option), "{words} {option}");
            }
        }
    }
}
