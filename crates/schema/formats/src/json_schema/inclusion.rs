//! Proves that a reader's subschema accepts all values of a writer. This file has the search and
//! the combinators; the keywords of each type have their own files.
//!
//! A claim that is being proved is assumed for the properties and items of a value. That is sound,
//! because values are finite. If the claim fails, so do the proofs that were found meanwhile.

use std::collections::HashMap;
use std::rc::Rc;

use serde_json::Value;

use super::constants::Validators;
use super::index::{Index, Key, key};
use super::writer::{Type, Writer, WriterKey};
use crate::Incompatibility;
use crate::limits::{Budget, LimitExceeded};

/// The steps that a claim counts as, since it is also stored.
pub(super) const CLAIM_COST: usize = 10;

pub(super) struct Prover<'a, 'i> {
    pub(super) index: &'i Index<'a>,
    pub(super) budget: Budget,
    pub(super) validators: Validators,
    /// Whether a writer is proved to have no value. False while that is being proved.
    pub(super) emptiness: HashMap<WriterKey, bool>,
    claims: HashMap<Claim, Proof>,
    /// The claims that hold, possibly under assumptions, in the order of their proofs.
    trail: Vec<Fact>,
    path: Vec<String>,
}

type Claim = (Key, WriterKey);
pub(super) type Proof = Result<(), Failure>;

enum Fact {
    Included(Claim),
    Empty(WriterKey),
}

#[derive(Clone)]
pub(super) enum Failure {
    Unproved(Rc<Incompatibility>),
    Limit(LimitExceeded),
}

impl From<LimitExceeded> for Failure {
    fn from(limit: LimitExceeded) -> Self {
        Self::Limit(limit)
    }
}

/// Whether a proof was found.
pub(super) fn holds(proof: Proof) -> Result<bool, LimitExceeded> {
    match proof {
        Ok(()) => Ok(true),
        Err(Failure::Unproved(_)) => Ok(false),
        Err(Failure::Limit(limit)) => Err(limit),
    }
}

impl<'a, 'i> Prover<'a, 'i> {
    pub(super) fn new(index: &'i Index<'a>) -> Self {
        Self {
            index,
            budget: Budget::default(),
            validators: Validators::default(),
            emptiness: HashMap::new(),
            claims: HashMap::new(),
            trail: Vec::new(),
            path: Vec::new(),
        }
    }

    pub(super) fn compare(
        mut self,
        reader: &'a Value,
        writer: &'a Value,
    ) -> Result<Option<Incompatibility>, LimitExceeded> {
        match self.includes(reader, &Writer::of(self.index, [writer])) {
            Ok(()) => Ok(None),
            Err(Failure::Unproved(found)) => Ok(Some(Incompatibility::clone(&found))),
            Err(Failure::Limit(limit)) => Err(limit),
        }
    }

    pub(super) fn includes(&mut self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        if *reader == true || writer.types.is_empty() {
            return Ok(());
        }
        let claim = (key(reader), writer.key());
        self.budget.spend(CLAIM_COST + claim.1.size())?;
        if let Some(proof) = self.claims.get(&claim) {
            return proof.clone();
        }
        self.budget.enter()?;
        let trail_size = self.trail.len();
        self.claims.insert(claim.clone(), Ok(()));
        self.trail.push(Fact::Included(claim.clone()));
        let proof = self.search(reader, writer);
        if proof.is_err() {
            for fact in self.trail.split_off(trail_size) {
                match fact {
                    Fact::Included(claim) => _ = self.claims.remove(&claim),
                    Fact::Empty(writer) => _ = self.emptiness.remove(&writer),
                }
            }
            self.claims.insert(claim, proof.clone());
        }
        self.budget.leave();
        proof
    }

    /// As [`Self::includes`], for a property or an item.
    pub(super) fn includes_at(
        &mut self,
        name: &str,
        reader: &'a Value,
        writer: &Writer<'a>,
    ) -> Proof {
        self.path.push(name.to_owned());
        let proof = self.includes(reader, writer);
        self.path.pop();
        proof
    }

    pub(super) fn record_emptiness(&mut self, writer: WriterKey) {
        self.emptiness.insert(writer.clone(), true);
        self.trail.push(Fact::Empty(writer));
    }

    /// The failure at the current place, or at its property `name`.
    pub(super) fn fail(
        &self,
        kind: &'static str,
        name: Option<&str>,
        description: String,
        remedy: impl Into<String>,
    ) -> Proof {
        let path = Vec::from_iter(self.path.iter().map(String::as_str).chain(name)).join("/");
        let found = Incompatibility::new(kind, format!("/{path}"), description, remedy);
        Err(Failure::Unproved(Rc::new(found)))
    }

    /// The failure of a keyword that the reader has.
    pub(super) fn narrowed(&self, kind: &'static str, keyword: &str) -> Proof {
        let description = format!("the reader's {keyword} refuses values that the writer allows");
        self.fail(kind, None, description, format!("keep {keyword} the same in both schemas"))
    }

    fn search(&mut self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        for schema in &writer.schemas {
            if self.index.are_alike(reader, schema, &mut self.budget)? {
                return Ok(());
            }
        }
        if let Some(parts) = self.split_by_pairs(reader, writer)? {
            return parts.iter().try_for_each(|part| self.includes(reader, part));
        }
        for kind in &writer.types {
            let writer = writer.of_type(*kind);
            let proof = self.check_keywords(reader, &writer, *kind);
            if holds(proof.clone())? {
                continue;
            }
            match writer.cases(self.index) {
                Some(mut cases) => cases.try_for_each(|case| self.includes(reader, &case))?,
                None if self.is_empty(&writer)? => {}
                None => return proof,
            }
        }
        Ok(())
    }

    fn check_keywords(&mut self, reader: &'a Value, writer: &Writer<'a>, kind: Type) -> Proof {
        let mut proof = self.check_constraints(reader, writer, kind);
        if let Some(values) = self.constants(writer, kind)?
            && !holds(proof.clone())?
        {
            proof = self.check_constants(reader, &values);
        }
        proof
    }

    fn check_constraints(&mut self, reader: &'a Value, writer: &Writer<'a>, kind: Type) -> Proof {
        if !kind.is_allowed_by(self.index, reader) {
            let description = format!("the reader refuses the writer's type {}", kind.name());
            let remedy = "keep the type, and use another property for the new type";
            return self.fail("TYPE_NARROWED", None, description, remedy);
        }
        if self.index.is_opaque(reader) {
            return self.narrowed("REFERENCE_CHANGED", "$ref");
        }
        self.index.parts(reader).into_iter().try_for_each(|part| self.includes(part, writer))?;
        if let Some(keyword) =
            ["enum", "const"].into_iter().find(|it| self.index.get(reader, it).is_some())
        {
            return self.narrowed("ENUM_ARRAY_NARROWED", keyword);
        }
        match kind {
            Type::Object => self.check_object(reader, writer)?,
            Type::Array => self.check_array(reader, writer)?,
            Type::String => self.check_string(reader, writer)?,
            Type::Integer | Type::Fraction => self.check_number(reader, writer, kind)?,
            Type::Boolean | Type::Null => {}
        }
        self.check_branches(reader, writer, kind, "anyOf")?;
        self.check_branches(reader, writer, kind, "oneOf")?;
        self.check_conditions(reader, writer)
    }

    /// One branch must accept all values; for `oneOf`, the others must accept none.
    fn check_branches(
        &mut self,
        reader: &'a Value,
        writer: &Writer<'a>,
        kind: Type,
        keyword: &str,
    ) -> Proof {
        if let Some(unpaired) = self.pair_off(reader, writer, keyword)?
            && unpaired.covers_writer()
        {
            return self.check_overlap(writer, keyword, unpaired.of_reader);
        }
        let branches = self.index.list(reader, keyword);
        let mut failures = Vec::new();
        for (position, branch) in branches.iter().enumerate() {
            let proof = self.includes(branch, writer);
            if !holds(proof.clone())? {
                let is_candidate = Writer::of(self.index, [branch]).types.contains(&kind);
                failures.extend(is_candidate.then_some(proof));
                continue;
            }
            let others = branches[..position].iter().chain(&branches[position + 1..]);
            return self.check_overlap(writer, keyword, others);
        }
        // The branch that has failed deepest in the value is probably the intended one.
        let depth = |proof: &Proof| match proof {
            Err(Failure::Unproved(it)) => {
                (it.path.split('/').filter(|it| !it.is_empty()).count(), it.kind.ends_with("MODEL"))
            }
            _ => (0, false),
        };
        match failures.into_iter().rev().max_by_key(depth) {
            _ if branches.is_empty() => Ok(()),
            Some(closest) => closest,
            None => self.narrowed("COMBINED_TYPE_SUBSCHEMAS_CHANGED", keyword),
        }
    }

    /// For `oneOf`, the branches other than the one that accepts a value must refuse it.
    fn check_overlap(
        &mut self,
        writer: &Writer<'a>,
        keyword: &str,
        others: impl IntoIterator<Item = &'a Value>,
    ) -> Proof {
        for other in others.into_iter().filter(|_| keyword == "oneOf") {
            if !self.are_disjoint(writer, other)? {
                let description =
                    "a value of the writer may match several branches of the reader's oneOf";
                let remedy =
                    "use anyOf, or give each branch a required property with its own const";
                let kind = "COMBINED_TYPE_SUBSCHEMAS_OVERLAP";
                return self.fail(kind, None, description.into(), remedy);
            }
        }
        Ok(())
    }

    fn check_conditions(&mut self, reader: &'a Value, writer: &Writer<'a>) -> Proof {
        let index = self.index;
        if let Some(excluded) = index.get(reader, "not")
            && !self.are_disjoint(writer, excluded)?
        {
            return self.narrowed("NOT_TYPE_EXTENDED", "not");
        }
        let Some(condition) = index.get(reader, "if") else { return Ok(()) };
        if let Some(then) = index.get(reader, "then") {
            self.includes(then, &writer.clone().and(index, [condition]))?;
        }
        match index.get(reader, "else") {
            Some(otherwise) => self.includes(otherwise, &writer.clone().but_not([condition])),
            None => Ok(()),
        }
    }
}
