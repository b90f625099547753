//! Feature levels, as `klamm storage` and `klamm features` read and print them.

mod initial;
mod table;

pub use initial::{InitialLevels, release};
pub(crate) use table::Dependencies;
pub use table::{print_defaults, print_dependencies};
