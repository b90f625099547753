//! The ranges of numbers and of sizes that subschemas allow together.

use std::ops::RangeInclusive;

use serde_json::Value;

use super::index::Index;
use super::writer::Type;

/// A place on the number line. The second part tells integers apart that are the same double, and
/// the third is 1 or -1 for the places just above and below a number.
#[derive(Debug, Clone, Copy, PartialEq, PartialOrd)]
pub(super) struct Bound(f64, i128, i8);

/// Both bounds are included.
pub(super) struct Interval {
    pub(super) lower: Bound,
    pub(super) upper: Bound,
}

impl Interval {
    pub(super) fn of<'a>(index: &Index<'a>, schemas: &[&'a Value], kind: Type) -> Self {
        let bound = |keywords: [&'static str; 2], side: i8| {
            let bounds = schemas.iter().flat_map(|it| bounds(index, it, keywords, side));
            let bounds = bounds.map(|it| if kind == Type::Integer { it.rounded(side) } else { it });
            let infinite = Bound(f64::NEG_INFINITY * f64::from(side), 0, 0);
            bounds.fold(infinite, |best, it| if (it > best) == (side > 0) { it } else { best })
        };
        Self {
            lower: bound(["minimum", "exclusiveMinimum"], 1),
            upper: bound(["maximum", "exclusiveMaximum"], -1),
        }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lower > self.upper
    }
}

impl Bound {
    /// The nearest integer on this side.
    fn rounded(self, side: i8) -> Self {
        let Self(number, integer, offset) = self;
        let rounded = if side > 0 { number.ceil() } else { number.floor() };
        let integer =
            if rounded == number { integer.saturating_add(offset.into()) } else { rounded as i128 };
        Self(if integer.unsigned_abs() < 1 << 100 { integer as f64 } else { number }, integer, 0)
    }
}

/// `side` is 1 for lower bounds, and -1 for upper bounds.
fn bounds<'a>(
    index: &Index<'a>,
    schema: &'a Value,
    keywords: [&str; 2],
    side: i8,
) -> impl Iterator<Item = Bound> + use<> {
    let [inclusive, exclusive] = keywords.map(|keyword| index.get(schema, keyword));
    let bound = |value: Option<&Value>, offset| {
        let (number, double) = (value?.as_number()?, value?.as_f64()?);
        Some(Bound(double, number.as_i128().unwrap_or(double as i128), offset))
    };
    // In draft 4, the exclusive keyword is a flag.
    let offset = if exclusive.is_some_and(|it| *it == true) { side } else { 0 };
    bound(inclusive, offset).into_iter().chain(bound(exclusive, side))
}

/// The range from `minNOUN` to `maxNOUN`.
pub(super) fn sizes<'a>(
    index: &Index<'a>,
    schemas: &[&'a Value],
    noun: &str,
) -> RangeInclusive<u64> {
    let all = |keyword: String| schemas.iter().filter_map(move |it| index.count(it, &keyword));
    all(format!("min{noun}")).max().unwrap_or(0)
        ..=all(format!("max{noun}")).min().unwrap_or(u64::MAX)
}
