//! Compares passwords and their hashes in constant time.

use aws_lc_rs::constant_time::verify_slices_are_equal;

pub(crate) fn is_same_secret(left: impl AsRef<[u8]>, right: impl AsRef<[u8]>) -> bool {
    verify_slices_are_equal(left.as_ref(), right.as_ref()).is_ok()
}
