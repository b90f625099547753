//! Time zones as Java's `ZoneId` names them. Unlike in POSIX, `GMT+8` is east of Greenwich.

use jiff::tz::{Offset, TimeZone};

use super::KeyError;

const OFFSET_SECONDS_MAX: i32 = 18 * 3600;

/// Parses the value of `key`: an offset from UTC, or a name in the system's time zone database.
pub fn parse_time_zone(key: &str, text: &str) -> Result<TimeZone, KeyError> {
    let reason = "expected an offset such as +08:00, or a name such as Asia/Shanghai that is in \
                  the system's time zone database (tzdata)";
    let zone = parse_offset(text).map(TimeZone::fixed).or_else(|| TimeZone::get(text).ok());
    zone.ok_or_else(|| KeyError::invalid(key, text, reason))
}

fn parse_offset(text: &str) -> Option<Offset> {
    if matches!(text, "Z" | "UTC" | "GMT" | "UT") {
        return Some(Offset::UTC);
    }
    let signed = ["UTC", "GMT", "UT", ""].iter().find_map(|prefix| text.strip_prefix(prefix))?;
    let digits = signed.strip_prefix(['+', '-']).filter(|rest| !rest.contains(['+', '-']))?;
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() <= 2 => (digits, "0"),
        None => digits.split_at_checked(digits.len() - 2)?,
    };
    let (hours, minutes) = (hours.parse::<u8>().ok()?, minutes.parse::<u8>().ok()?);
    let seconds = i32::from(hours) * 3600 + i32::from(minutes) * 60;
    let offset = Offset::from_seconds(if signed.starts_with('-') { -seconds } else { seconds });
    offset.ok().filter(|_| minutes < 60 && seconds <= OFFSET_SECONDS_MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_offset_has_javas_sign() {
        for (texts, minutes) in [
            ("+08:00 GMT+8 UTC+08 +0800 GMT+8:00 Etc/GMT-8 Asia/Shanghai", Some(480)),
            ("-00:30 UT-0030", Some(-30)),
            ("Z GMT UTC GMT+0", Some(0)),
            ("8 + ++8 +19 +08:60 +€ GMT+8: Mars ", None),
        ] {
            for text in texts.split(' ') {
                let zone = parse_time_zone("k", text).ok();
                let offset = zone.map(|zone| zone.to_offset(jiff::Timestamp::UNIX_EPOCH));
                assert_eq!(offset.map(|it| it.seconds() / 60), minutes, "{text}");
            }
        }
    }
}
