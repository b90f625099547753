//! A view of one value in scanned JSON. Strings without escapes share the bytes of the record.

use std::borrow::Cow;
use std::collections::HashMap;

use connect_api::data::{Text, Type, Value};

use super::escapes::unescape;
use super::scan::{Kind, Token};
use crate::number;

#[derive(Clone, Copy)]
pub(super) struct Node<'a> {
    document: &'a Text,
    /// The token of this value, and then those of its content.
    tokens: &'a [Token],
}

impl<'a> Node<'a> {
    pub(super) const fn root(document: &'a Text, tokens: &'a [Token]) -> Self {
        Self { document, tokens }
    }

    pub(super) const fn kind(self) -> Kind {
        self.tokens[0].kind
    }

    /// The name of the type in Kafka's messages.
    pub(super) const fn type_name(self) -> &'static str {
        match self.kind() {
            Kind::Missing => "MISSING",
            Kind::Null => "NULL",
            Kind::Boolean => "BOOLEAN",
            Kind::Integer | Kind::Decimal => "NUMBER",
            Kind::String | Kind::EscapedString => "STRING",
            Kind::Array => "ARRAY",
            Kind::Object | Kind::KnownSchema => "OBJECT",
        }
    }

    /// The JSON text.
    pub(super) fn source(self) -> &'a str {
        &self.document[self.tokens[0].start..self.tokens[0].end]
    }

    pub(super) fn is_true(self) -> bool {
        self.source() == "true"
    }

    /// The value in a numeric type, if it is a number that fits the type.
    pub(super) fn number(self, kind: &Type) -> Option<Value> {
        let is_number = matches!(self.kind(), Kind::Integer | Kind::Decimal);
        is_number.then(|| number::convert_text(self.source(), kind))?
    }

    /// An integer that fits 64 bits.
    pub(super) fn integer(self) -> Option<i64> {
        self.source().parse().ok()
    }

    pub(super) fn as_str(self) -> Option<Cow<'a, str>> {
        let content = self.source().strip_prefix('"')?.strip_suffix('"')?;
        Some(if self.kind() == Kind::String { content.into() } else { unescape(content).0.into() })
    }

    pub(super) fn text(self) -> Option<Text> {
        self.as_str().map(|text| match text {
            Cow::Borrowed(text) => self.document.slice_ref(text),
            Cow::Owned(text) => text.into(),
        })
    }

    /// The elements of an array, or the alternating names and values of an object.
    pub(super) fn children(self) -> impl Iterator<Item = Self> {
        let mut rest = &self.tokens[1..];
        std::iter::from_fn(move || {
            let tokens = rest.split_off(..rest.first()?.count)?;
            Some(Self { tokens, ..self })
        })
    }

    /// The names and values of an object, including repeated names.
    pub(super) fn members(self) -> impl Iterator<Item = (Self, Self)> {
        let mut children = self.children().take_while(move |_| self.kind() == Kind::Object);
        std::iter::from_fn(move || children.next().zip(children.next()))
    }

    /// As [`Self::members`], with a repeated name in its first position and with its last value.
    pub(super) fn distinct_members(self) -> impl Iterator<Item = (Text, Self)> {
        let mut values = self.members_by_name();
        self.members().filter_map(move |(name, _)| name.text().zip(values.remove(&name.as_str()?)))
    }

    pub(super) fn members_by_name(self) -> HashMap<Cow<'a, str>, Self> {
        self.members().filter_map(|(name, value)| Some((name.as_str()?, value))).collect()
    }

    /// The last member with this name.
    pub(super) fn get(self, name: &str) -> Option<Self> {
        let members = self.members().filter(|member| member.0.is_text(name));
        members.last().map(|member| member.1)
    }

    pub(super) fn is_text(self, text: &str) -> bool {
        self.as_str().is_some_and(|it| it == text)
    }
}
