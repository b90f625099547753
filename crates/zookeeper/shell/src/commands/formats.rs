//! The text forms of stats, lists and binary data.

use jiff::Timestamp;
use jiff::tz::TimeZone;
use terminal::json_line::Object;
use znode::wire::Stat;

use super::arguments::Arguments;
use crate::console::Console;

/// Prints the stat if the command has the option `-s`.
pub(super) fn print_requested_stat(
    arguments: &Arguments<'_>,
    stat: &Stat,
    console: &mut Console<'_>,
) -> anyhow::Result<()> {
    if arguments.has("s") { print_stat(stat, console) } else { Ok(()) }
}

pub(super) fn print_stat(stat: &Stat, console: &mut Console<'_>) -> anyhow::Result<()> {
    type Format = fn(i64) -> String;
    let hex: Format = |number| format!("{number:#x}");
    let decimal: Format = |number| number.to_string();
    let date: Format = |time_ms| date(time_ms, TimeZone::try_system().unwrap_or(TimeZone::UTC));
    let fields = [
        ("cZxid", stat.czxid.0, hex),
        ("ctime", stat.ctime, date),
        ("mZxid", stat.mzxid.0, hex),
        ("mtime", stat.mtime, date),
        ("pZxid", stat.pzxid.0, hex),
        ("cversion", stat.cversion.into(), decimal),
        ("dataVersion", stat.version.into(), decimal),
        ("aclVersion", stat.aversion.into(), decimal),
        ("ephemeralOwner", stat.ephemeral_owner.0, hex),
        ("dataLength", stat.data_length.into(), decimal),
        ("numChildren", stat.child_count.into(), decimal),
    ];
    let row = fields.iter().fold(Object::new(), |row, (name, value, _)| row.with(name, *value));
    let lines = fields.map(|(name, value, format)| format!("{name} = {}\n", format(value)));
    Ok(console.out()?.rows([row], || lines.concat())?)
}

/// Prints the sorted items as Java prints a list. `key` names them in JSON.
pub(super) fn print_list(
    key: &str,
    mut items: Vec<String>,
    console: &mut Console<'_>,
) -> anyhow::Result<()> {
    items.sort();
    let row = std::iter::once_with(|| Object::new().with(key, &items[..]));
    Ok(console.out()?.rows(row, || format!("[{}]\n", items.join(", ")))?)
}

/// Netty's table of 16 bytes per row.
pub(super) fn hex_dump(data: &[u8]) -> String {
    if data.is_empty() {
        return String::new();
    }
    let rule = format!("+{:-<8}+{:-<49}+{:-<16}+", "", "", "");
    let columns = String::from_iter((0..16).map(|column| format!("{column:3x}")));
    let mut text = format!("{0:9}+{0:-<49}+\n{0:9}|{columns} |\n{rule}\n", "");
    for (index, row) in data.chunks(16).enumerate() {
        let hex = String::from_iter(row.iter().map(|byte| format!(" {byte:02x}")));
        let visible = |byte: &u8| if matches!(byte, b' '..=b'~') { char::from(*byte) } else { '.' };
        let characters = String::from_iter(row.iter().map(visible));
        text += &format!("|{:08x}|{hex:49}|{characters:16}|\n", index * 16);
    }
    text + &rule
}

/// As Java's `Date.toString`.
fn date(time_ms: i64, zone: TimeZone) -> String {
    match Timestamp::from_millisecond(time_ms) {
        Ok(time) => time.to_zoned_datetime(zone).strftime("%a %b %d %H:%M:%S %Z %Y").to_string(),
        Err(_) => time_ms.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dates_are_in_the_given_zone() {
        assert_eq!(date(0, TimeZone::UTC), "Thu Jan 01 00:00:00 UTC 1970");
        assert_eq!(date(0, TimeZone::posix("EST5").unwrap()), "Wed Dec 31 19:00:00 EST 1969");
        assert_eq!(date(i64::MAX, TimeZone::UTC), i64::MAX.to_string());
    }
}
