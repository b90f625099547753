//! Bugs that other implementations had, put into this one on purpose: `cargo xtask mutants` shows
//! that tests find each of them.
//!
//! A mutant is a line at the place where the bug would be, with its name:
//! `mutant!(name: variable = value)` gives a variable another value, and `mutant!(name { … })` does
//! something else. Only builds with the feature `mutants` contain any of it; one mutant at most is
//! active there, the one that the environment variable `KLAMM_MUTANT` names.
//!
//! This module is here because all crates use this one.

/// Nothing: this build has no mutants.
#[cfg(not(feature = "mutants"))]
#[macro_export]
macro_rules! mutant {
    ($($mutant:tt)*) => {};
}

/// A known bug, if it is the active one.
#[cfg(feature = "mutants")]
#[macro_export]
macro_rules! mutant {
    ($name:ident: $variable:ident = $value:expr) => {
        let $variable =
            if $crate::mutants::is_active(stringify!($name)) { $value } else { $variable };
    };
    ($name:ident { $($does:tt)* }) => {
        if $crate::mutants::is_active(stringify!($name)) {
            $($does)*
        }
    };
}

#[cfg(all(feature = "mutants", not(debug_assertions)))]
compile_error!("build without the feature `mutants`: a release has no bugs on purpose");

/// Whether the mutant of this name is the active one.
#[cfg(feature = "mutants")]
#[allow(clippy::disallowed_methods, reason = "no such build is ever used")]
pub fn is_active(name: &str) -> bool {
    static ACTIVE: std::sync::OnceLock<Option<String>> = std::sync::OnceLock::new();
    let active = ACTIVE.get_or_init(|| std::env::var("KLAMM_MUTANT").ok());
    active.as_deref() == Some(name)
}
