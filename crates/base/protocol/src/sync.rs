//! Locking that ignores poisoning.
//!
//! Streams and Connect catch panics in users' code, and must still report them and shut down. A
//! node ends at a panic, so it never sees a poisoned mutex.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex, even if a thread panicked while holding it.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_poisoned_mutex_keeps_its_value() {
        let mutex = Mutex::new(7);
        let outcome = std::panic::catch_unwind(|| {
            let _guard = lock(&mutex);
            panic!("while holding the lock");
        });
        assert!(outcome.is_err() && mutex.is_poisoned());
        assert_eq!(*lock(&mutex), 7);
    }
}
