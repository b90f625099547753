//! Ends the process at a panic. The runtime would catch the panic, and a server would continue
//! without one of its tasks. Only the panic of a [contained](protocol::panics) parser unwinds.

use std::{panic, process};

use tracing::error;

use crate::background::keep_errors;

/// Installs a hook that prints the panic of any thread and then aborts the process.
pub fn abort_at_panics() {
    let print = panic::take_hook();
    panic::set_hook(Box::new(move |information| {
        if protocol::panics::is_contained() {
            // The panic's message may quote a record, so log only the place.
            let place = information.location().map(ToString::to_string).unwrap_or_default();
            return error!("a parser has panicked at {place}, so its schema or record is refused");
        }
        keep_errors();
        print(information);
        process::abort();
    }));
}

#[cfg(test)]
mod tests {
    use std::os::unix::process::ExitStatusExt;
    use std::process::Command;

    /// The variable that is set in the child process, which panics.
    const VARIABLE: &str = "KLAMM_TEST_PANICS";

    #[test]
    fn a_panic_aborts_the_process_with_its_message_unless_it_is_contained() {
        if std::env::var_os(VARIABLE).is_some() {
            super::abort_at_panics();
            assert!(protocol::panics::contain(|| panic!("this input is bad")).is_err());
            eprintln!("contained {}", protocol::panics::count());
            let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
            let task = runtime.spawn(async { panic!("this part is broken") });
            // If the runtime catches the panic, the child exits normally and the test fails.
            let _ = runtime.block_on(task);
            return;
        }
        let mut command = Command::new(std::env::current_exe().unwrap());
        let name = "a_panic_aborts_the_process_with_its_message_unless_it_is_contained";
        let output = command.arg(name).arg("--nocapture").env(VARIABLE, "1").output().unwrap();
        let errors = String::from_utf8(output.stderr).unwrap();
        assert!(errors.starts_with("contained 1\n"), "{errors}");
        assert!(errors.contains("this part is broken"), "{errors}");
        assert_eq!(output.status.signal(), Some(6), "{errors}");
    }
}
