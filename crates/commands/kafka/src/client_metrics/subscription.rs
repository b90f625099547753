//! Formats a client metrics subscription as text and as JSON.

use terminal::json_line::Object;

/// A subscription. Its settings are the metrics, the push interval and the clients to match.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Subscription {
    pub(super) name: String,
    pub(super) settings: Vec<(String, String)>,
}

pub(super) fn name_object(name: &str) -> Object {
    Object::new().with("clientMetrics", name)
}

impl Subscription {
    pub(super) fn object(&self) -> Object {
        let settings = self.settings.iter();
        let settings = settings
            .fold(Object::new(), |settings, (name, value)| settings.with(name, value.as_str()));
        name_object(&self.name).with_json("configs", &settings.finish())
    }

    pub(super) fn text(&self) -> String {
        let mut text = format!("Client metrics configs for {} are:\n", self.name);
        for (name, value) in &self.settings {
            text.push_str(&format!("  {name}={value}\n"));
        }
        text
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_stand_below_the_name() {
        let subscription = Subscription {
            name: "m1".to_owned(),
            settings: vec![
                ("interval.ms".to_owned(), "30000".to_owned()),
                ("match".to_owned(), String::new()),
            ],
        };
        let expected = "Client metrics configs for m1 are:\n  interval.ms=30000\n  match=\n";
        assert_eq!(subscription.text(), expected);
        let expected = r#"{"clientMetrics":"m1","configs":{"interval.ms":"30000","match":""}}"#;
        assert_eq!(subscription.object().finish(), expected);
    }
}
