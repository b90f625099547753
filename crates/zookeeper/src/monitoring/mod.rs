//! The four-letter words.

use std::io;

use crate::node::Node;
use crate::sockets::PacketReader;

/// The response, if the connection starts with a four-letter word.
pub(crate) async fn four_letter_word(
    _node: &Node,
    input: &mut PacketReader,
) -> io::Result<Option<String>> {
    Ok((input.prefix().await? == *b"ruok").then(|| "imok".to_owned()))
}
