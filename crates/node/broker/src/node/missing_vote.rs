//! The log lines of a controller without a vote: a warning for each new reason, and a line when the
//! controller votes again.

use context::clock::Clock;
use quorum::Quorum;
use std::sync::Weak;
use std::time::Duration;
use tokio::time::sleep;
use tracing::{info, warn};

/// A reason is logged when it has lasted this long; an empty log names no voters at first.
const DELAY: Duration = Duration::from_secs(1);
/// The same for a controller that adds itself to the voters.
const DELAY_WITH_AUTO_JOIN: Duration = Duration::from_secs(15);

/// Runs until the quorum has ended. `joins` is `controller.quorum.auto.join.enable`.
pub(super) async fn log(quorum: Weak<Quorum>, joins: bool, clock: Clock) -> Option<()> {
    let mut status = quorum.upgrade()?.status();
    let reason = || Some(quorum.upgrade()?.missing_vote(clock.now()));
    let mut logged = None;
    loop {
        let current = reason()?;
        if current == logged {
            status.changed().await.ok()?;
            continue;
        }
        sleep(if joins { DELAY_WITH_AUTO_JOIN } else { DELAY }).await;
        if reason()? != current {
            continue;
        }
        match current {
            Some(reason) => warn!("{reason}"),
            None if quorum.upgrade()?.is_voter() => info!("this controller is a voter now"),
            // It is catching up.
            None => continue,
        }
        logged = current;
    }
}
