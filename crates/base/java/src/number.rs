//! Floating-point numbers in Java's notation: `2097152.0`, and `1.0E7` from ten million on.

use std::fmt::LowerExp;
use std::str::FromStr;

/// As `Double.toString`.
pub fn double(number: f64) -> String {
    notation(&scientific(number))
}

/// As `Float.toString`.
pub fn float(number: f32) -> String {
    notation(&scientific(number))
}

/// The shortest digits that identify a number, but at least two. Of two equally close candidates,
/// Java takes the even one, which Rust does only when it is given a precision.
fn scientific<T: LowerExp + FromStr + PartialEq>(number: T) -> String {
    let shortest = format!("{number:e}");
    let digits = shortest.bytes().take_while(|byte| *byte != b'e').filter(u8::is_ascii_digit);
    let closest = format!("{number:.*e}", digits.count().max(2) - 1);
    if closest.parse().ok() == Some(number) { closest.replace(".0e", "e") } else { shortest }
}

/// Java's notation of a number, from the shortest digits that tell it from others, as in `-1.25e3`.
fn notation(shortest: &str) -> String {
    let (sign, shortest) = match shortest.strip_prefix('-') {
        Some(rest) => ("-", rest),
        None => ("", shortest),
    };
    let (digits, exponent) = match shortest {
        "NaN" => return shortest.to_owned(),
        "inf" => return format!("{sign}Infinity"),
        number => number.split_once('e').unwrap_or((number, "0")),
    };
    let exponent: i32 = exponent.parse().unwrap_or(0);
    let digits = digits.replace('.', "");
    let text = match exponent {
        -3..=-1 => {
            let zeros = "0".repeat(exponent.unsigned_abs() as usize - 1);
            format!("0.{zeros}{digits}")
        }
        0..=6 => {
            let point = exponent.unsigned_abs() as usize + 1;
            let padded = format!("{digits:0<point$}");
            let (whole, part) = padded.split_at(point);
            format!("{whole}.{}", if part.is_empty() { "0" } else { part })
        }
        _ => {
            let (whole, part) = digits.split_at(1);
            let part = if part.is_empty() { "0" } else { part };
            format!("{whole}.{part}E{exponent}")
        }
    };
    format!("{sign}{text}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_in_javas_notation() {
        let check = |number, expected: &str| assert_eq!(double(number), expected);
        check(0.0, "0.0");
        check(-0.0, "-0.0");
        check(1.0, "1.0");
        check(50.0, "50.0");
        check(0.5, "0.5");
        check(-12.5, "-12.5");
        check(0.001, "0.001");
        check(0.000_25, "2.5E-4");
        check(0.0001, "1.0E-4");
        check(1_234_567.5, "1234567.5");
        check(9_999_999.0, "9999999.0");
        check(1e7, "1.0E7");
        check(20_971_520.0, "2.097152E7");
        check(1.25e300, "1.25E300");
        check(f64::NAN, "NaN");
        check(f64::INFINITY, "Infinity");
        check(f64::NEG_INFINITY, "-Infinity");
        assert_eq!(float(0.1), "0.1");
    }

    #[test]
    fn the_closest_digits_are_chosen_and_ties_round_to_even() {
        assert_eq!(float(4_733_393.0 / 4.0), "1183348.2");
        assert_eq!(double(1.0 / 33_554_432.0), "2.9802322387695312E-8");
        assert_eq!(double(f64::from_bits(1)), "4.9E-324");
    }
}
