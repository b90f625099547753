//! The uniform assignor: an even share of all partitions for each member, with as few moves as
//! possible.

mod mixed;
mod same;

use super::{Assignment, Subscriptions};

pub(super) fn assign(subscriptions: &Subscriptions<'_>) -> Assignment {
    let mut topics = subscriptions.members.values().map(|member| &member.topics);
    let first = topics.next();
    match topics.all(|topics| Some(topics) == first) {
        true => same::assign(subscriptions),
        false => mixed::assign(subscriptions),
    }
}
