//! The options of the tool.

use terminal::arguments::OptionSpec;
use terminal::arguments::argparse::{Subcommand, Tool};

pub static TOOL: Tool = Tool {
    about: "Describes, upgrades and downgrades the feature levels of a cluster.",
    before: Subcommand {
        options: &[
            OptionSpec::BOOTSTRAP_SERVER_OR.not_required(),
            OptionSpec::BOOTSTRAP_CONTROLLER.not_required(),
            OptionSpec { value: Some("COMMAND_CONFIG"), ..OptionSpec::COMMAND_CONFIG },
        ],
        exclusive: &["bootstrap-server", "bootstrap-controller"],
        ..Subcommand::NONE
    },
    subcommands: &[
        Subcommand {
            name: "describe",
            about: "Print the supported and the finalized level of each feature.",
            options: &[OptionSpec::optional(
                "node-id",
                "NODE_ID",
                "Query this node instead of an arbitrary one.",
            )],
            exclusive: &[],
        },
        Subcommand {
            name: "upgrade",
            about: "Upgrade features.",
            options: &[METADATA, RELEASE_VERSION, FEATURE, DRY_RUN],
            exclusive: &[],
        },
        Subcommand {
            name: "downgrade",
            about: "Downgrade features.",
            options: &[METADATA, RELEASE_VERSION, FEATURE, UNSAFE, DRY_RUN],
            exclusive: &[],
        },
        Subcommand {
            name: "disable",
            about: "Disable features by downgrading them to level 0.",
            options: &[
                OptionSpec::optional(
                    "feature",
                    "FEATURE",
                    "The name of a feature. Can be repeated.",
                ),
                UNSAFE,
                DRY_RUN,
            ],
            exclusive: &[],
        },
        Subcommand {
            name: "version-mapping",
            about: "Print the default feature levels of a release.",
            options: &[OptionSpec::optional(
                "release-version",
                "RELEASE_VERSION",
                "The release, from 3.3-IV3 to 4.4-IV2. Default: 4.3-IV0.",
            )],
            exclusive: &[],
        },
        Subcommand {
            name: "feature-dependencies",
            about: "Print the dependencies of feature levels.",
            options: &[OptionSpec { is_required: true, ..FEATURE }],
            exclusive: &[],
        },
    ],
};

const METADATA: OptionSpec = OptionSpec::optional(
    "metadata",
    "METADATA",
    "Deprecated: the release to set metadata.version to.",
);

const RELEASE_VERSION: OptionSpec = OptionSpec::optional(
    "release-version",
    "RELEASE_VERSION",
    "Set all features to the default levels of this release.",
);

const FEATURE: OptionSpec = OptionSpec::optional(
    "feature",
    "FEATURE",
    "A feature and its level, such as `group.version=1`. Can be repeated.",
);

const UNSAFE: OptionSpec = OptionSpec::flag("unsafe", "Downgrade even if metadata may be lost.");

const DRY_RUN: OptionSpec = OptionSpec::flag("dry-run", "Validate the change without applying it.");
