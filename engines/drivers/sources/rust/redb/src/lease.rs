//! A reader-writer lock whose readers write to no memory in common, like Linux's former `brlock`.
//!
//! `Database::compact` needs `&mut`. A program that never compacts shares its database without a
//! lock, whereas with one `RwLock` the cores would contend for its counter in every get.
//!
//! Invariants:
//!  I1. Every reference to the value is in `State`: its own, or that of a lease in `leases`.
//!  I2. A thread that holds both locks took that of `State` first.

use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

pub struct Lender<T> {
    state: Mutex<State<T>>,
    /// A `Mutex` is not fair, so a busy session has to stay away from its own during a recall.
    is_recalling: AtomicBool,
}

struct State<T> {
    value: Arc<T>,
    leases: Vec<Lease<T>>,
}

/// The access of one session. It is empty until its first use, and after a recall.
pub struct Lease<T>(Arc<Slot<T>>);

/// Processors fetch cache lines in pairs.
#[repr(align(128))]
struct Slot<T>(Mutex<Option<Arc<T>>>);

impl<T> Lease<T> {
    pub fn new() -> Self {
        Self(Arc::new(Slot(Mutex::new(None))))
    }

    fn lock(&self) -> MutexGuard<'_, Option<Arc<T>>> {
        lock_anyway(&self.0.0)
    }
}

impl<T> Lender<T> {
    pub fn new(value: T) -> Self {
        let state = State { value: Arc::new(value), leases: Vec::new() };
        Self { state: Mutex::new(state), is_recalling: AtomicBool::new(false) }
    }

    /// Gives `work` shared access.
    #[inline]
    pub fn lend<R>(&self, lease: &Lease<T>, work: impl FnOnce(&T) -> R) -> R {
        loop {
            if !self.is_recalling.load(Relaxed)
                && let Some(value) = &*lease.lock()
            {
                return work(value);
            }
            self.renew(lease);
        }
    }

    /// Waits for the calls of `lend` that are running, and gives `work` exclusive access.
    pub fn recall<R>(&self, work: impl FnOnce(&mut T) -> R) -> R {
        let mut state = lock_anyway(&self.state);
        self.is_recalling.store(true, Relaxed);
        for lease in state.leases.drain(..) {
            *lease.lock() = None;
        }
        self.is_recalling.store(false, Relaxed);
        work(Arc::get_mut(&mut state.value).expect("I1"))
    }

    #[cold]
    fn renew(&self, lease: &Lease<T>) {
        let mut state = lock_anyway(&self.state);
        // This forgets the sessions that have ended.
        state.leases.retain(|each| Arc::strong_count(&each.0) > 1);
        if lease.lock().replace(state.value.clone()).is_none() {
            state.leases.push(Lease(lease.0.clone()));
        }
    }
}

/// A damaged page makes redb panic, which must fail only that call.
fn lock_anyway<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
