//! Sizes the memory budget for requests as a share of the machine's memory, or of the container's
//! memory limit if there is one.

/// Requests in flight may use the total memory divided by this number.
const REQUESTS_DIVISOR: u64 = 4;
const REQUEST_BYTES_MIN: u64 = 4 << 20;
/// The memory that is assumed if the operating system does not report it.
const DEFAULT_MEMORY_BYTES: u64 = 256 << 20;

/// Returns the number of bytes that all requests in flight may use together.
pub(super) fn for_requests(memory_bytes: Option<u64>) -> usize {
    let requests =
        (memory_bytes.unwrap_or(DEFAULT_MEMORY_BYTES) / REQUESTS_DIVISOR).max(REQUEST_BYTES_MIN);
    usize::try_from(requests).unwrap_or(usize::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn requests_have_a_quarter_of_what_there_is() {
        assert_eq!(for_requests(Some(4 << 30)), 1 << 30);
        assert_eq!(for_requests(Some(1 << 30)), 256 << 20);
    }

    #[test]
    fn requests_always_have_something() {
        assert_eq!(for_requests(None), 64 << 20);
        assert_eq!(for_requests(Some(1_000_000)), 4 << 20);
    }
}
