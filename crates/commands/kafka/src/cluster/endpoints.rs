//! Builds the table of node addresses that `list-endpoints` prints.

use client::admin::NodeDescription;
use terminal::Style;
use terminal::output::{Cell, Column, Layout, Table, Width};

const fn endpoint_type(is_controller: bool) -> &'static str {
    if is_controller { "controller" } else { "broker" }
}

/// The widths of the host and rack columns if no node has a value for the column.
const HOST_WIDTH: usize = 100;
const RACK_WIDTH: usize = 10;

/// Returns a row for each node. Controllers cannot be fenced, so their text has no STATE column.
pub(super) fn table(endpoints: &[NodeDescription], is_controllers: bool) -> Table {
    let hosts = endpoints.iter().map(|endpoint| endpoint.host.len());
    let racks = endpoints.iter().filter_map(|endpoint| endpoint.rack.as_ref());
    let rows = endpoints.iter().map(|endpoint| {
        let rack = endpoint.rack.as_deref();
        let state = match endpoint.is_fenced {
            true => "fenced",
            false => "unfenced",
        };
        let is_fenced = (!is_controllers).then_some(endpoint.is_fenced);
        vec![
            Cell::of(endpoint.id),
            Cell::of(endpoint.host.as_str()),
            Cell::of(endpoint.port),
            Cell::with_text(rack, rack.unwrap_or("null")),
            Cell::with_text(is_fenced, state).mark(Style::Warning, is_fenced == Some(true)),
            Cell::of(endpoint_type(is_controllers)),
        ]
    });
    let rack_width = racks.map(String::len).max().unwrap_or(RACK_WIDTH);
    Table {
        layout: Layout::HEADED_AT_ONCE,
        columns: vec![
            Column::new("id", "ID", Width::Fixed(10)),
            Column::new("host", "HOST", Width::Fixed(hosts.max().unwrap_or(HOST_WIDTH))),
            Column::new("port", "PORT", Width::Fixed(10)),
            Column::new("rack", "RACK", Width::Fixed(rack_width)),
            Column::new("isFenced", "STATE", Width::Fixed(10))
                .essential()
                .in_text_if(!is_controllers),
            Column::new("endpointType", "ENDPOINT_TYPE", Width::Fixed(15)),
        ],
        rows: rows.collect(),
    }
}

#[cfg(test)]
mod tests {
    use terminal::json_line::Object;

    use super::*;

    fn endpoint(id: i32, host: &str, rack: Option<&str>) -> NodeDescription {
        NodeDescription {
            id,
            host: host.to_owned(),
            port: 9092,
            rack: rack.map(str::to_owned),
            is_fenced: id == 2,
        }
    }

    #[test]
    fn brokers_are_listed_with_their_states() {
        let endpoints = [endpoint(1, "a", None), endpoint(2, "b.example", Some("r"))];
        let expected = "\
ID         HOST      PORT       RACK STATE      ENDPOINT_TYPE  
1          a         9092       null unfenced   broker         
2          b.example 9092       r fenced     broker         
";
        assert_eq!(table(&endpoints, false).text(), expected);
        let second = r#"{"id":2,"host":"b.example","port":9092,"rack":"r","isFenced":true,"#;
        let second = format!(r#"{second}"endpointType":"broker"}}"#);
        let objects = table(&endpoints, false).objects().map(Object::finish).collect::<Vec<_>>();
        assert_eq!(objects[1], second);
    }

    #[test]
    fn controllers_have_no_states() {
        let expected = "\
ID         HOST      PORT       RACK       ENDPOINT_TYPE  
1          127.0.0.1 9092       null       controller     
";
        let endpoint = endpoint(1, "127.0.0.1", None);
        let object = r#"{"id":1,"host":"127.0.0.1","port":9092,"rack":null,"isFenced":null,"#;
        let object = format!(r#"{object}"endpointType":"controller"}}"#);
        let table = table(&[endpoint], true);
        assert_eq!(table.objects().next().unwrap().finish(), object);
        assert_eq!(table.text(), expected);
    }
}
