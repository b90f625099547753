//! Conversions from and to the structs that messages and records have for the same fields.

use protocol::generated::share::{share_snapshot_value, share_update_value};
use protocol::generated::{read_share_group_state_response, write_share_group_state_request};

use super::batches::StateBatch;
use super::state::EpochStart;

macro_rules! convert {
    ($($module:ident),*) => {$(
        convert!($module::StateBatch: first_offset, last_offset, delivery_state, delivery_count);
        convert!($module::EpochStart: leader_epoch, start_offset);
    )*};
    ($module:ident::$name:ident: $($field:ident),*) => {
        convert!($name => $module::$name: $($field),*);
        convert!($module::$name => $name: $($field),*);
    };
    ($from:ty => $to:ty: $($field:ident),*) => {
        impl From<&$from> for $to {
            fn from(from: &$from) -> Self {
                Self { $($field: from.$field),* }
            }
        }
    };
}

convert!(
    share_snapshot_value,
    share_update_value,
    read_share_group_state_response,
    write_share_group_state_request
);
