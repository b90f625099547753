//! Sums the Avro records of the topic `orders` by item, and writes the sums to the topic `revenue`.
//!
//! The arguments are a bootstrap address and the URL of a schema registry.

#![allow(clippy::print_stderr, reason = "the exit message is not part of the log")]

use std::process::ExitCode;

use klamm_streams::schema::{Avro, AvroType};
use klamm_streams::{Config, Streams};
use serde::{Deserialize, Serialize};

#[derive(Clone, Serialize, Deserialize)]
struct Order {
    item: String,
    cents: i64,
    quantity: i32,
}

#[derive(Debug, Clone, Default, PartialEq, Serialize, Deserialize)]
struct Revenue {
    orders: i64,
    cents: i64,
}

/// The reader's schema. It widens `cents`, and has a default for orders without a quantity.
impl AvroType for Order {
    const SCHEMA: &str = r#"{"type": "record", "name": "shop.Order", "fields": [
        {"name": "item", "type": "string"},
        {"name": "cents", "type": "long"},
        {"name": "quantity", "type": "int", "default": 1}]}"#;
}

impl AvroType for Revenue {
    const SCHEMA: &str = r#"{"type": "record", "name": "shop.Revenue", "fields": [
        {"name": "orders", "type": "long"},
        {"name": "cents", "type": "long"}]}"#;
}

fn main() -> ExitCode {
    let argument = |index, default: &str| std::env::args().nth(index).unwrap_or(default.into());
    let config = Config::new(argument(1, "127.0.0.1:9092"))
        .set("schema.registry.url", argument(2, "http://127.0.0.1:8081"))
        .set("deserialization.exception.handler", "LogAndContinueExceptionHandler")
        .set("commit.interval.ms", "1000");
    if let Err(error) = revenue().run(config) {
        eprintln!("revenue: {error}");
        return ExitCode::FAILURE;
    }
    ExitCode::SUCCESS
}

fn revenue() -> Streams {
    let app = Streams::new("revenue");
    app.stream::<(), Avro<Order>>("orders")
        .name_next("items")
        .group_by(|_, Avro(order)| order.item.clone())
        .aggregate(
            || Avro(Revenue::default()),
            |_, Avro(order), Avro(sum)| {
                let cents = sum.cents + order.cents * i64::from(order.quantity);
                Avro(Revenue { orders: sum.orders + 1, cents })
            },
            "sums",
        )
        .to_stream()
        .to("revenue");
    app
}

#[cfg(test)]
mod tests {
    use klamm_streams::Result;
    use klamm_streams::testing::TestDriver;

    use super::*;

    #[derive(Clone, Serialize, Deserialize)]
    struct FirstOrder {
        item: String,
        cents: i32,
    }

    impl AvroType for FirstOrder {
        const SCHEMA: &str = include_str!("../order-1.avsc");
    }

    #[test]
    fn orders_of_both_versions_are_summed() -> Result<()> {
        let driver = TestDriver::new(&revenue())?;
        let first = FirstOrder { item: "tea".into(), cents: 300 };
        driver.input::<(), Avro<FirstOrder>>("orders").pipe((), Avro(first))?;
        let second = Order { item: "tea".into(), cents: 250, quantity: 2 };
        driver.input::<(), Avro<Order>>("orders").pipe((), Avro(second))?;

        let last = driver.output::<String, Avro<Revenue>>("revenue").read()?.pop();
        assert_eq!(last, Some(("tea".into(), Avro(Revenue { orders: 2, cents: 800 }))));
        Ok(())
    }
}
