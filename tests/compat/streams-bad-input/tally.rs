//! An application that its input can make fail. The arguments are its id, the response of its
//! error handlers (`fail`, `continue` or `dead-letter`), and a properties file.
//!
//! It counts the records of each key of `ID.input` into `ID.counts`. It then writes a result to
//! `ID.results` whose size in bytes is the record's value plus the key's values in `ID.padding` and
//! `ID.global`. A negative size panics, after the record has changed the store. The size
//! `i32::MIN` blocks forever. A key that is a number repeats the result so many times.

use std::iter::repeat_n;

use klamm_streams::{BoxError, Config, Failure, Response, Streams};

pub(crate) fn run(arguments: &[String]) -> Result<(), BoxError> {
    let [id, response, file] = arguments else {
        return Err("usage: tally ID RESPONSE PROPERTIES".into());
    };
    let response = match response.as_str() {
        "continue" => Response::Continue,
        "dead-letter" => Response::DeadLetter(format!("{id}.dead")),
        _ => Response::Fail,
    };
    let handler = move |_: &Failure| response.clone();
    let config = Config::from_file(file)?
        .on_deserialization_error(handler.clone())
        .on_processing_error(handler.clone())
        .on_production_error(handler);
    Ok(tally(id).run(config)?)
}

fn tally(id: &str) -> Streams {
    let [input, padding, global, counts, results] =
        ["input", "padding", "global", "counts", "results"].map(|name| format!("{id}.{name}"));
    let app = Streams::new(id);
    let sizes = app.stream::<String, i32>(input.as_str());
    sizes
        .group_by_key()
        .count("tally")
        .to_stream()
        .map_values(|count| count.map(|count| count.to_string()))
        .to(&counts);
    sizes
        .left_join(&app.table::<String, i32>(&padding), |size, more| size + more.unwrap_or(&0))
        .left_join_global(
            &app.global_table::<String, i32>(&global),
            |key, _| key.clone(),
            |size, more| size + more.unwrap_or(&0),
        )
        .name_next("expand")
        .map_values(|size| {
            if *size == i32::MIN {
                tracing::warn!("The processor is stuck");
                loop {
                    std::thread::park();
                }
            }
            assert!(*size >= 0, "the size is negative");
            "x".repeat(size.unsigned_abs() as usize)
        })
        .flat_map_values_with_key(|key, text| repeat_n(text.clone(), key.parse().unwrap_or(1)))
        .to(&results);
    app
}
