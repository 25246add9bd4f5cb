//! Opens and configures the stores, in the same way for their drivers and for bench/addons/rivals/.

#[cfg(feature = "fjall")]
pub mod fjall;
#[cfg(feature = "redb")]
pub mod redb;
