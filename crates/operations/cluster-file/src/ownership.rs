//! Decides which file is responsible for a name.
//!
//! A file owns the names that it lists, and all names with the prefixes in its `owns`. The files
//! without `owns` share the names that remain.
//!
//! Invariant: no name has two owners.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, bail, ensure};

/// The sections of a file that list objects by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Section {
    Topics,
    Acls,
    Users,
    Quotas,
    Schemas,
    SchemaCompatibility,
    Connectors,
    Defaults,
    Groups,
    ClientMetrics,
}

/// The statements of a file about itself.
#[derive(Debug, Clone, Default)]
pub(crate) struct Heading {
    /// The path of the file, for messages.
    pub(crate) name: String,
    /// Whether the file has version 2, and so lists all settings of its objects.
    pub(crate) is_complete: bool,
    /// A profile's name or a cluster id.
    pub(crate) cluster: Option<String>,
    pub(crate) prefixes: Vec<String>,
    pub(crate) sections: BTreeSet<Section>,
}

/// The files from which definitions come.
#[derive(Debug, Clone, Default)]
pub(crate) struct Owners {
    files: Vec<Heading>,
    /// For each listed object, the index of its file.
    listed: BTreeMap<(Section, String), usize>,
}

impl Section {
    /// The name of the section's objects in a plan.
    pub(crate) const fn kind(self) -> &'static str {
        match self {
            Self::Topics => "topic",
            Self::Acls => "ACL",
            Self::Users => "user",
            Self::Quotas => "quota",
            Self::Schemas => "subject",
            Self::SchemaCompatibility => "schema",
            Self::Connectors => "connector",
            Self::Defaults => "cluster",
            Self::Groups => "group",
            Self::ClientMetrics => "subscription",
        }
    }
}

impl Owners {
    pub(crate) fn of_file(
        heading: Heading,
        names: impl Iterator<Item = (Section, String)>,
    ) -> Self {
        Self { files: vec![heading], listed: names.map(|name| (name, 0)).collect() }
    }

    pub(crate) fn files(&self) -> &[Heading] {
        &self.files
    }

    /// Returns the file that lists an object.
    pub(crate) fn listing(&self, section: Section, name: &str) -> Option<&Heading> {
        self.listed.get(&(section, name.to_owned())).map(|index| &self.files[*index])
    }

    /// Returns the file that has a prefix of this name.
    pub(crate) fn claiming(&self, name: &str) -> Option<&Heading> {
        self.files.iter().find(|file| file.prefixes.iter().any(|prefix| name.starts_with(prefix)))
    }

    /// Whether a file is responsible for an unlisted object that has these names. Only a pruning
    /// extends the files without `owns` to the whole cluster.
    pub(crate) fn covers(&self, section: Section, names: &[&str], is_pruning: bool) -> bool {
        let has_section = |file: &Heading| file.sections.contains(&section);
        match names.iter().find_map(|name| self.claiming(name)) {
            Some(file) => has_section(file),
            None => {
                is_pruning && self.files.iter().any(|it| it.prefixes.is_empty() && has_section(it))
            }
        }
    }

    pub(crate) fn extend(&mut self, other: Self) -> Result<()> {
        for file in &other.files {
            for earlier in &self.files {
                let pairs =
                    file.prefixes.iter().flat_map(|a| earlier.prefixes.iter().map(move |b| (a, b)));
                if let Some((one, other)) =
                    pairs.into_iter().find(|(a, b)| a.starts_with(*b) || b.starts_with(*a))
                {
                    bail!(
                        "{} owns {other}, and {} owns {one}, which overlap",
                        earlier.name,
                        file.name
                    );
                }
            }
        }
        let first_index = self.files.len();
        self.files.extend(other.files);
        for ((section, name), index) in other.listed {
            if let Some(earlier) = self.listing(section, &name) {
                let (kind, later) = (section.kind(), &self.files[first_index + index].name);
                bail!("{} and {later} both define the {kind} {name}", earlier.name);
            }
            self.listed.insert((section, name), first_index + index);
        }
        Ok(())
    }

    /// `names` are the names under which each listed object falls into a prefix.
    pub(crate) fn check_claims<'a>(
        &self,
        names: impl Iterator<Item = (Section, String, Vec<&'a str>)>,
    ) -> Result<()> {
        for (section, key, names) in names {
            let Some(listing) = self.listing(section, &key) else { continue };
            let claiming = names.iter().find_map(|name| self.claiming(name)).unwrap_or(listing);
            ensure!(
                std::ptr::eq(listing, claiming),
                "{} defines the {} {key}, but {} owns that name",
                listing.name,
                section.kind(),
                claiming.name
            );
        }
        Ok(())
    }
}
