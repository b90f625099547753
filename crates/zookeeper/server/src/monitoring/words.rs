//! The four-letter words on the client port, and their whitelist.

use std::io;
use std::sync::atomic::Ordering;

use super::commands::{COMMANDS, Command};
use super::report::Format;
use crate::node::Node;
use crate::sockets::PacketReader;

/// The response, if the connection starts with a four-letter word.
pub(crate) async fn four_letter_word(
    node: &Node,
    input: &mut PacketReader,
) -> io::Result<Option<String>> {
    let prefix: [u8; 4] = input.prefix().await?;
    let found = COMMANDS.into_iter().find(|it| it.2.is_some_and(|word| word.as_bytes() == prefix));
    let Some((command, _, Some(word))) = found else { return Ok(None) };
    let whitelist = &node.config.monitoring.whitelist;
    // `zkServer.sh status` needs `srvr`.
    if command != Command::ServerStats && !whitelist.contains(word) && !whitelist.contains("*") {
        return Ok(Some(format!("{word} is not executed because it is not in the whitelist.\n")));
    }
    if command == Command::SetTraceMask {
        let [_, _, _, _, mask @ ..] = input.prefix::<12>().await?;
        node.trace_mask.store(i64::from_be_bytes(mask), Ordering::Relaxed);
    }
    Ok(Some(command.run(node, word, Format::Text).await))
}
