//! The keywords of numbers and strings, and the sizes of all types.

use std::ops::RangeInclusive;

use bigdecimal::{BigDecimal, Zero};
use serde_json::Value;

use super::bounds::{Interval, sizes};
use super::inclusion::{Proof, Prover};
use super::writer::{Type, Writer};

impl<'a> Prover<'a, '_> {
    pub(super) fn check_number(&self, reader: &'a Value, writer: &Writer<'a>, kind: Type) -> Proof {
        let read = Interval::of(self.index, &[reader], kind);
        let written = Interval::of(self.index, &writer.schemas, kind);
        if read.lower > written.lower {
            return self.narrowed("MINIMUM_INCREASED", "minimum");
        } else if read.upper < written.upper {
            return self.narrowed("MAXIMUM_DECREASED", "maximum");
        }
        let Some(divisor) = self.index.get(reader, "multipleOf").and_then(decimal) else {
            return Ok(());
        };
        let steps = writer.all(self.index, "multipleOf").filter_map(decimal);
        let mut steps = steps.chain((kind == Type::Integer).then(|| 1.into()));
        match steps.any(|step| (step % &divisor).is_zero()) {
            true => Ok(()),
            false => self.narrowed("MULTIPLE_OF_CHANGED", "multipleOf"),
        }
    }

    /// Patterns and formats are compared as text.
    pub(super) fn check_string(&self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        let written = sizes(self.index, &writer.schemas, "Length");
        self.check_sizes(
            reader,
            &written,
            "Length",
            ["MIN_LENGTH_INCREASED", "MAX_LENGTH_DECREASED"],
        )?;
        for (keyword, kind) in [("pattern", "PATTERN_CHANGED"), ("format", "FORMAT_CHANGED")] {
            if let Some(read) = self.index.get(reader, keyword)
                && !writer.all(self.index, keyword).any(|written| written == read)
            {
                return self.narrowed(kind, keyword);
            }
        }
        Ok(())
    }

    /// Checks `minNOUN` and `maxNOUN`, each with its kind of failure.
    pub(super) fn check_sizes(
        &self,
        reader: &'a Value,
        written: &RangeInclusive<u64>,
        noun: &str,
        [of_minimum, of_maximum]: [&'static str; 2],
    ) -> Proof {
        let read = sizes(self.index, &[reader], noun);
        if read.start() > written.start() {
            self.narrowed(of_minimum, &format!("min{noun}"))
        } else if read.end() < written.end() {
            self.narrowed(of_maximum, &format!("max{noun}"))
        } else {
            Ok(())
        }
    }
}

/// The number as it is written, so that 0.3 is a multiple of 0.1. None for zero.
fn decimal(number: &Value) -> Option<BigDecimal> {
    number.as_number()?.to_string().parse().ok().filter(|it: &BigDecimal| !it.is_zero())
}
