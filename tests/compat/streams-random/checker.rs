//! Compares the test driver with the recordings that `main.py` gets from Java's.
//!
//! A request on standard input is a case and its recording. The response is the first difference,
//! or nothing. An empty line ends each of the three.

use std::io::{self, Write};
use std::panic;

use crate::shared;

pub(crate) fn run() -> io::Result<()> {
    // The message of a panic goes into the response instead.
    panic::set_hook(Box::new(|_| {}));
    let mut output = io::stdout().lock();
    loop {
        let (mut body, recording) = (read_block()?, read_block()?);
        if body.is_empty() {
            return Ok(());
        }
        body[0].push_str(" table-changes=java");
        if let Err(cause) =
            panic::catch_unwind(|| shared::java::case::check(&body, &[], &recording))
        {
            let message = cause.downcast_ref::<String>().map(String::as_str);
            let message = message.or_else(|| cause.downcast_ref().copied()).unwrap_or("panicked");
            for line in message.lines().take_while(|line| !line.is_empty()) {
                writeln!(output, "{line}")?;
            }
        }
        writeln!(output)?;
    }
}

fn read_block() -> io::Result<Vec<String>> {
    io::stdin().lines().take_while(|line| !line.as_ref().is_ok_and(String::is_empty)).collect()
}
