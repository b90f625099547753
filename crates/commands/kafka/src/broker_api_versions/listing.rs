//! Formats the APIs of one broker as JSON, or as text with one line per API.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use protocol::{ApiKey, Collect};
use terminal::json_line::{Object, array};

/// An API and the versions that the broker serves. `served` is `None` if the broker lacks the API.
#[derive(Debug)]
pub(super) struct Api {
    id: i16,
    served: Option<RangeInclusive<i16>>,
}

/// The version to use for an API, or the reason why no version is usable.
enum Use {
    /// The highest version that both this tool and the broker support.
    Usable(i16),
    TooNew,
    TooOld,
    /// This tool does not know the API.
    Unknown,
}

/// Returns the served APIs together with all known broker APIs, sorted by id.
pub(super) fn apis(served: &BTreeMap<i16, RangeInclusive<i16>>) -> Vec<Api> {
    let known = ApiKey::ALL.iter().filter(|key| key.is_served_by_broker());
    let mut apis: BTreeMap<i16, _> = known.map(|key| (key.id(), None)).collect_map();
    let served = served.iter();
    apis.extend(served.map(|(id, versions)| (*id, Some(versions.clone()))));
    let apis = apis.into_iter();
    apis.map(|(id, served)| Api { id, served }).collect()
}

pub(super) fn text(apis: &[Api]) -> String {
    let lines: Vec<String> = apis.iter().map(Api::line).collect();
    format!("(\n\t{}\n)", lines.join(",\n\t"))
}

pub(super) fn json(apis: &[Api]) -> String {
    array(apis.iter().map(|api| api.object().finish()))
}

impl Api {
    fn line(&self) -> String {
        let name = format!("{}({})", self.name().unwrap_or("UNKNOWN"), self.id);
        let Some(served) = &self.served else {
            return format!("{name}: UNSUPPORTED");
        };
        let (first, last) = (served.start(), served.end());
        let versions = if first == last { first.to_string() } else { format!("{first} to {last}") };
        let usable = match self.usable(served) {
            Use::Unknown => String::new(),
            Use::TooNew => " [unusable: node too new]".to_owned(),
            Use::TooOld => " [unusable: node too old]".to_owned(),
            Use::Usable(version) => format!(" [usable: {version}]"),
        };
        format!("{name}: {versions}{usable}")
    }

    fn object(&self) -> Object {
        let served = self.served.as_ref();
        let usable = served.and_then(|served| match self.usable(served) {
            Use::Usable(version) => Some(version),
            Use::TooNew | Use::TooOld | Use::Unknown => None,
        });
        Object::new()
            .with("apiKey", self.id)
            .with("name", self.name())
            .with("minVersion", served.map(|versions| *versions.start()))
            .with("maxVersion", served.map(|versions| *versions.end()))
            .with("usableVersion", usable)
    }

    fn name(&self) -> Option<&'static str> {
        ApiKey::from_id(self.id).map(ApiKey::name)
    }

    fn usable(&self, served: &RangeInclusive<i16>) -> Use {
        // Kafka's tool does not support the versions that Kafka 4.0 removed, so they do not count.
        let known = ApiKey::from_id(self.id);
        let known = known.map(|key| *key.stable_versions().start()..=*key.versions().end());
        match known {
            None => Use::Unknown,
            Some(known) if known.end() < served.start() => Use::TooNew,
            Some(known) if served.end() < known.start() => Use::TooOld,
            Some(known) => Use::Usable(*served.end().min(known.end())),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn listed() -> Vec<Api> {
        apis(&BTreeMap::from([(999, 1..=2), (46, 0..=0), (0, 0..=13), (1, 90..=99), (2, 0..=0)]))
    }

    #[test]
    fn each_api_says_which_versions_there_are_and_which_one_is_used() {
        let text = text(&listed());
        let lines: Vec<&str> = text.lines().collect();
        assert_eq!(lines[0], "(");
        assert_eq!(lines[1], "\tProduce(0): 0 to 13 [usable: 13],");
        assert_eq!(lines[2], "\tFetch(1): 90 to 99 [unusable: node too new],");
        assert_eq!(lines[3], "\tListOffsets(2): 0 [unusable: node too old],");
        assert_eq!(lines[4], "\tMetadata(3): UNSUPPORTED,");
        assert!(lines.contains(&"\tListPartitionReassignments(46): 0 [usable: 0],"));
        assert_eq!(lines[lines.len() - 2], "\tUNKNOWN(999): 1 to 2");
        assert_eq!(lines[lines.len() - 1], ")");
        assert!(!text.contains("BrokerRegistration("), "{text}");
    }

    #[test]
    fn a_version_that_there_is_not_is_null_in_json() {
        let json = json(&listed());
        let versions = |id, name: &str, versions: [&str; 3]| {
            let [first, last, usable] = versions;
            let versions = format!(r#""minVersion":{first},"maxVersion":{last}"#);
            format!(r#"{{"apiKey":{id},"name":{name},{versions},"usableVersion":{usable}}}"#)
        };
        for expected in [
            versions(0, r#""Produce""#, ["0", "13", "13"]),
            versions(1, r#""Fetch""#, ["90", "99", "null"]),
            versions(3, r#""Metadata""#, ["null"; 3]),
            versions(999, "null", ["1", "2", "null"]),
        ] {
            assert!(json.contains(&expected), "{expected} in {json}");
        }
    }
}
