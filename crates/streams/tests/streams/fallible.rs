//! Closures that can fail, and asynchronous ones.

use std::num::ParseIntError;

use klamm_streams::testing::TestDriver;
use klamm_streams::{BoxError, Response, Stream, Streams};

use crate::script::{config, pairs};

type Numbers = Stream<String, i64>;
type Operator = fn(&Stream<String, String>) -> Numbers;

fn parse(text: &str) -> Result<i64, BoxError> {
    Ok(text.parse()?)
}

/// The text at offset 1 is not a number.
fn run(operator: fn(&Stream<String, String>) -> Numbers, response: Response) -> TestDriver {
    let app = Streams::new("app");
    operator(&app.stream("in")).to("out");
    let config = config().on_processing_error(move |failure| {
        assert!(failure.error.cause().is::<ParseIntError>());
        assert_eq!(failure.error.location().unwrap().record.as_ref().unwrap().offset, 1);
        response.clone()
    });
    let driver = TestDriver::builder(&app).config(config).build().unwrap();
    for text in ["1", "x", "3"] {
        _ = driver.input::<String, String>("in").pipe("a", text);
    }
    driver
}

#[test]
fn the_error_of_a_closure_goes_to_the_processing_handler() {
    let operators: [Operator; 7] = [
        |texts| texts.try_map_values(|text| parse(text)),
        |texts| texts.try_map(|key, text| Ok((key.clone(), parse(text)?))),
        |texts| texts.try_flat_map_values(|text| Ok([parse(text)?])),
        |texts| texts.try_flat_map(|key, text| Ok([(key.clone(), parse(text)?)])),
        |texts| texts.try_filter(|_, it| Ok(parse(it)? > 0)).map_values(|it| it.parse().unwrap()),
        |texts| texts.map_values_async(2, |text| async move { parse(&text) }),
        |texts| {
            let latest = texts.group_by_key().try_aggregate(|| 0, |_, text, _| parse(text), "last");
            latest.to_stream().flat_map_values(|number| *number)
        },
    ];
    for operator in operators {
        let skipping = run(operator, Response::DeadLetter("dead".into()));
        assert_eq!(skipping.output("out").read().unwrap(), pairs([("a", 1), ("a", 3)]));
        assert_eq!(skipping.records("dead")[0].value.as_deref(), Some(&b"x"[..]));
        let failing = run(operator, Response::Fail);
        assert_eq!(failing.output("out").read().unwrap(), pairs([("a", 1)]));
        assert!(failing.commit().is_err());
    }
}

#[test]
fn a_future_that_panics_is_a_processing_error() {
    let app = Streams::new("app");
    let divide = async |divisor: i64| Ok(6 / divisor);
    app.stream::<String, i64>("in").map_values_async(1, divide).to("out");
    let driver = TestDriver::new(&app).unwrap();
    let error = driver.input::<String, i64>("in").pipe("a", 0).unwrap_err().to_string();
    assert!(error.contains("offset 0: panicked: attempt to divide by zero"), "{error}");
}
