//! The Rust port of `Purchases.java` in `tests/compat/streams`.
//!
//! The arguments are optionally `extended`, and then a properties file or `compare`, which reads
//! Java's description of the topology from standard input and fails if it differs.
//!
//! Invariant: the operators are added in Java's order, which determines the generated names.

use std::io;
use std::time::Duration;

use klamm_streams::testing::assert_same_topology;
use klamm_streams::{BoxError, Config, JoinWindows, Stream, Streams, TimeWindows};

const WINDOW: Duration = Duration::from_secs(1);
/// No record is late, even after a failure, so the results depend on the input alone.
const GRACE: Duration = Duration::from_hours(24);

pub(crate) fn run(arguments: impl Iterator<Item = String>) -> Result<(), BoxError> {
    let mut arguments = arguments.peekable();
    let app = Streams::new("purchases");
    let views = app.stream("views");
    count_purchases(&views, &app.stream("payments"));
    if arguments.next_if_eq("extended").is_some() {
        count_views(&views);
        price_orders(&app);
    }
    match arguments.next().unwrap_or_default().as_str() {
        "compare" => assert_same_topology(&app, &io::read_to_string(io::stdin())?),
        file => app.run(Config::from_file(file)?)?,
    }
    Ok(())
}

fn count_purchases(views: &Stream<String, String>, payments: &Stream<String, String>) {
    let window = JoinWindows::new(WINDOW).with_grace(GRACE);
    let purchases = views.join_stream(payments, |view, paid| format!("{view}+{paid}"), window);
    purchases.to("purchases");
    // A customer is COUNTRY-NUMBER.
    purchases
        .name_next("countries")
        .group_by(|customer, _| customer.split('-').next().unwrap_or_default().to_owned())
        .count("totals")
        .to_stream()
        .map_values(|count| count.map(|count| count.to_string()))
        .to("counts");
}

fn count_views(views: &Stream<String, String>) {
    views
        .group_by_key()
        .windowed_by(TimeWindows::tumbling(Duration::from_mins(1)).with_grace(GRACE))
        .count("minutes")
        .to_stream()
        .map(|window, count| (window.to_string(), count.map(|count| count.to_string())))
        .to("views-per-minute");
}

fn price_orders(app: &Streams) {
    let orders = app.table::<String, String>("orders");
    let prices = app.table::<String, String>("prices");
    orders
        .name_next("priced")
        .join_foreign_key(&prices, String::clone, |product, price| format!("{product}={price}"))
        .to_stream()
        .to("priced-orders");
}
