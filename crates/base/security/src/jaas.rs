//! JAAS configurations: the value of `sasl.jaas.config`, and the file that `KAFKA_OPTS` names.
//!
//! Invariants:
//! - Login modules are only data. Kafka's are recognized by name; all others are rejected.
//! - An error names the line and what was expected, never the text that was found.

use std::collections::BTreeMap;
use std::iter::Peekable;
use std::str::Chars;

use protocol::Collect;
use thiserror::Error;

use crate::Secret;
use crate::java_options::JavaOptions;

pub const PLAIN_MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule";
pub const SCRAM_MODULE: &str = "org.apache.kafka.common.security.scram.ScramLoginModule";
pub const OAUTH_MODULE: &str =
    "org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule";
pub const KERBEROS_MODULE: &str = "com.sun.security.auth.module.Krb5LoginModule";
const CONTROL_FLAGS: [&str; 4] = ["required", "requisite", "sufficient", "optional"];

/// The login modules of `sasl.jaas.config`, or of one section of a file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LoginContext(Vec<LoginModule>);

/// A JAAS file: login contexts by section name.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct JaasFile(BTreeMap<String, LoginContext>);

#[derive(Debug, Clone, PartialEq, Eq)]
struct LoginModule {
    class: String,
    options: BTreeMap<String, Secret>,
}

/// Reasons why a JAAS configuration cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
pub enum JaasError {
    #[error("line {line}: expected {expected}")]
    Syntax { line: usize, expected: &'static str },
    #[error("line {line}: a value refers to a system property that KAFKA_OPTS does not set")]
    UnknownProperty { line: usize },
    #[error(
        "the login module {0} is not supported; only PlainLoginModule, ScramLoginModule, \
         OAuthBearerLoginModule and Krb5LoginModule are"
    )]
    UnsupportedModule(String),
}

#[derive(PartialEq, Eq)]
enum Token {
    /// A word or a quoted string.
    Text(String),
    Symbol(char),
    End,
}

struct Parser<'a> {
    input: Peekable<Chars<'a>>,
    line: usize,
    /// The properties that `${name}` in a value refers to. Java expands them only in files.
    properties: Option<&'a JavaOptions>,
}

impl LoginContext {
    /// Parses the value of `sasl.jaas.config`.
    ///
    /// # Errors
    /// When the text is not exactly one login module.
    pub fn parse(text: &str) -> Result<Self, JaasError> {
        let mut parser = Parser::new(text, None);
        let class = parser.text("the class of a login module")?;
        let module = parser.module(class)?;
        parser.expect(&Token::End, "nothing after the first login module")?;
        Ok(Self(vec![module]))
    }

    /// # Errors
    /// When a login module is not the standard one for PLAIN, SCRAM, OAUTHBEARER or GSSAPI.
    pub fn check_modules(&self) -> Result<(), JaasError> {
        let built_in = [PLAIN_MODULE, SCRAM_MODULE, OAUTH_MODULE, KERBEROS_MODULE];
        match self.0.iter().find(|module| !built_in.contains(&module.class.as_str())) {
            Some(module) => Err(JaasError::UnsupportedModule(module.class.clone())),
            None => Ok(()),
        }
    }

    /// The class and the options of each login module.
    pub fn modules(&self) -> impl Iterator<Item = (&str, &BTreeMap<String, Secret>)> {
        self.0.iter().map(|module| (module.class.as_str(), &module.options))
    }

    /// The users that PLAIN admits: the options `user_NAME`. The first module that names a user
    /// wins.
    pub fn plain_users(&self) -> BTreeMap<String, Secret> {
        let modules = self.0.iter().rev().filter(|module| module.class == PLAIN_MODULE);
        let options = modules.flat_map(|module| &module.options);
        options
            .filter_map(|(key, value)| Some((key.strip_prefix("user_")?.to_owned(), value.clone())))
            .collect_map()
    }

    /// The options of the first module for OAUTHBEARER.
    pub(crate) fn oauth_options(&self) -> impl Iterator<Item = (&String, &Secret)> {
        let module = self.0.iter().find(|module| module.class == OAUTH_MODULE);
        module.into_iter().flat_map(|module| &module.options)
    }

    pub(crate) fn oauth_option(&self, name: &str) -> Option<&str> {
        self.oauth_options().find(|(key, _)| *key == name).map(|(_, value)| value.reveal().as_str())
    }

    /// An option of the first module for Kerberos. None of them is a secret.
    pub(crate) fn kerberos_option(&self, name: &str) -> Option<&str> {
        let module = self.0.iter().find(|module| module.class == KERBEROS_MODULE)?;
        module.options.get(name).map(|value| value.reveal().as_str())
    }

    /// An option of the first module with a `username`, whose login Kafka uses for all mechanisms.
    pub(crate) fn login_option(&self, name: &str) -> Option<&Secret> {
        self.0.iter().find(|module| module.options.contains_key("username"))?.options.get(name)
    }
}

impl JaasFile {
    /// # Errors
    /// When the text is malformed.
    pub fn parse(text: &str, properties: &JavaOptions) -> Result<Self, JaasError> {
        let mut parser = Parser::new(text, Some(properties));
        let mut sections = BTreeMap::new();
        loop {
            let name = match parser.next()? {
                Token::End => return Ok(Self(sections)),
                Token::Text(name) if !sections.contains_key(&name) => name,
                _ => return Err(parser.error("the name of a new section")),
            };
            sections.insert(name, parser.section()?);
        }
    }

    pub fn section(&self, name: &str) -> Option<&LoginContext> {
        self.0.get(name)
    }
}

impl<'a> Parser<'a> {
    fn new(text: &'a str, properties: Option<&'a JavaOptions>) -> Self {
        Self { input: text.chars().peekable(), line: 1, properties }
    }

    /// `{ module... };`
    fn section(&mut self) -> Result<LoginContext, JaasError> {
        self.expect(&Token::Symbol('{'), "{ after the name of the section")?;
        let mut modules = Vec::new();
        loop {
            match self.next()? {
                Token::Text(class) => modules.push(self.module(class)?),
                Token::Symbol('}') => break,
                _ => return Err(self.error("the class of a login module, or }")),
            }
        }
        self.expect(&Token::Symbol(';'), "a semicolon after }")?;
        Ok(LoginContext(modules))
    }

    /// `flag name=value...;`, after the class.
    fn module(&mut self, class: String) -> Result<LoginModule, JaasError> {
        let expected = "a control flag such as `required` after the class of the login module";
        if !CONTROL_FLAGS.contains(&self.text(expected)?.to_ascii_lowercase().as_str()) {
            return Err(self.error(expected));
        }
        let mut options = BTreeMap::new();
        loop {
            let name = match self.next()? {
                Token::Text(name) => name,
                Token::Symbol(';') => return Ok(LoginModule { class, options }),
                _ => return Err(self.error("an option, or a semicolon after the last option")),
            };
            self.expect(&Token::Symbol('='), "= after the name of an option")?;
            let value = self.text("the value of an option")?;
            options.insert(name, Secret::new(self.expand(&value)?));
        }
    }

    fn expand(&self, mut value: &str) -> Result<String, JaasError> {
        let mut expanded = String::new();
        while let Some(properties) = self.properties
            && let Some((before, rest)) = value.split_once("${")
            && let Some((name, after)) = rest.split_once('}')
        {
            let unknown = JaasError::UnknownProperty { line: self.line };
            expanded.extend([before, properties.get(name).ok_or(unknown)?]);
            value = after;
        }
        Ok(expanded + value)
    }

    fn text(&mut self, expected: &'static str) -> Result<String, JaasError> {
        match self.next()? {
            Token::Text(text) => Ok(text),
            Token::Symbol(_) | Token::End => Err(self.error(expected)),
        }
    }

    fn expect(&mut self, token: &Token, expected: &'static str) -> Result<(), JaasError> {
        if self.next()? == *token { Ok(()) } else { Err(self.error(expected)) }
    }

    fn next(&mut self) -> Result<Token, JaasError> {
        let is_word = |it: &char| it.is_alphanumeric() || "._-$*".contains(*it);
        loop {
            match self.next_char() {
                None => return Ok(Token::End),
                Some(blank) if blank.is_whitespace() => {}
                // A line continuation in an environment variable, which the images write to a
                // properties file.
                Some('\\') if self.input.peek().is_some_and(|next| next.is_whitespace()) => {}
                Some('/') if self.input.next_if_eq(&'/').is_some() => {
                    while self.input.next_if(|it| *it != '\n').is_some() {}
                }
                Some('/') if self.input.next_if_eq(&'*').is_some() => self.skip_block_comment(),
                Some(quote @ ('"' | '\'')) => return self.quoted(quote).map(Token::Text),
                Some(first) if is_word(&first) => {
                    let rest = std::iter::from_fn(|| self.input.next_if(is_word));
                    return Ok(Token::Text([first].into_iter().chain(rest).collect()));
                }
                Some(symbol) => return Ok(Token::Symbol(symbol)),
            }
        }
    }

    fn skip_block_comment(&mut self) {
        while let Some(character) = self.next_char() {
            if character == '*' && self.input.next_if_eq(&'/').is_some() {
                return;
            }
        }
    }

    fn quoted(&mut self, quote: char) -> Result<String, JaasError> {
        let mut text = String::new();
        loop {
            match self.input.next_if(|it| *it != '\n') {
                None => return Err(self.error("a closing quote")),
                Some('\\') => text.extend(self.escaped()),
                Some(character) if character == quote => return Ok(text),
                Some(character) => text.push(character),
            }
        }
    }

    /// The character that an escape sequence of Java's `StreamTokenizer` stands for.
    fn escaped(&mut self) -> Option<char> {
        Some(match self.next_char()? {
            'a' => '\x07',
            'b' => '\x08',
            'f' => '\x0c',
            'n' => '\n',
            'r' => '\r',
            't' => '\t',
            'v' => '\x0b',
            first @ '0'..='7' => {
                let digits = std::iter::from_fn(|| self.input.next_if(|it| it.is_digit(8)));
                let digits =
                    [first].into_iter().chain(digits.take(if first <= '3' { 2 } else { 1 }));
                char::from(digits.fold(0, |code, digit| code * 8 + (digit as u8 - b'0')))
            }
            other => other,
        })
    }

    fn next_char(&mut self) -> Option<char> {
        let character = self.input.next()?;
        self.line += usize::from(character == '\n');
        Some(character)
    }

    const fn error(&self, expected: &'static str) -> JaasError {
        JaasError::Syntax { line: self.line, expected }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn password(option: &str) -> String {
        let context = LoginContext::parse(&format!("M required username=u {option};")).unwrap();
        context.login_option("password").unwrap().reveal().clone()
    }

    #[test]
    fn values_are_quoted_escaped_or_bare() {
        assert_eq!(password(r#"password="a b;c='d'""#), "a b;c='d'");
        assert_eq!(password(r#"password = 'a"\'\\\t\101\q'"#), "a\"'\\\tAq");
        assert_eq!(password("/* old */ password=a-b_c.1 // new\n"), "a-b_c.1");
        assert_eq!(password("\\\n  password=a \\ debug=true"), "a");
        assert_eq!(password(r#"password="//${x}""#), "//${x}");
    }

    #[test]
    fn a_file_has_sections_with_several_modules() {
        let text = format!(
            "// users\r\nKafkaServer {{\n {PLAIN_MODULE} required username=\"admin\"\n \
             password=\"${{secret}}!\" user_admin=\"one\" user_bob=two;\n \
             {SCRAM_MODULE} REQUIRED username=other;\n \
             {PLAIN_MODULE} optional user_bob=three;\n}};\n\
             Client {{ org.apache.zookeeper.server.auth.DigestLoginModule required; }};"
        );
        let file = JaasFile::parse(&text, &JavaOptions::parse("-Dsecret=one")).unwrap();
        let server = file.section("KafkaServer").unwrap();
        assert_eq!(server.check_modules(), Ok(()));
        assert_eq!(server.login_option("password").unwrap().reveal(), "one!");
        let users = [("admin", "one"), ("bob", "two")];
        let users = users.map(|(name, password)| (name.to_owned(), Secret::new(password)));
        assert_eq!(server.plain_users(), BTreeMap::from(users));
        let error = file.section("Client").unwrap().check_modules().unwrap_err();
        assert!(error.to_string().contains("DigestLoginModule"), "{error}");
        let unset = JaasFile::parse(&text, &JavaOptions::default());
        assert_eq!(unset, Err(JaasError::UnknownProperty { line: 4 }));
    }

    #[test]
    fn errors_name_the_line_and_no_secret() {
        for (text, expected) in [
            ("", "line 1: expected the class"),
            ("M password=hunter2;", "line 1: expected a control flag"),
            ("M required\npassword=\"hunter2\"", "line 2: expected an option, or a semicolon"),
            ("M required password=\"hunter2;", "line 1: expected a closing quote"),
            ("M required password=a hunter2;", "line 1: expected = after"),
            ("M required; hunter2 required;", "line 1: expected nothing after"),
        ] {
            let error = LoginContext::parse(text).unwrap_err().to_string();
            assert!(error.starts_with(expected) && !error.contains("hunter2"), "{text}: {error}");
        }
        let context = LoginContext::parse("M required password=hunter2;").unwrap();
        assert!(!format!("{context:?}").contains("hunter2"));
    }
}
