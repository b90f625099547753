//! Locks that ignore poisoning: no plugin code runs under them.

use std::sync::{Mutex, MutexGuard, PoisonError};

/// Locks a mutex whose critical sections never leave its value half changed.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
