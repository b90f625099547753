//! The enumerations in an ACL, with Kafka's codes and names.
//!
//! They have only the values that a stored ACL can have. `ANY` and `MATCH` belong to filters, and
//! `UNKNOWN` is a `None` from `from_code`.

use std::fmt;

macro_rules! kind {
    ($(#[$doc:meta])* $kind:ident { $($variant:ident = $code:literal $constant:literal,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
        pub enum $kind {
            $(#[doc = concat!("`", $constant, "`.")] $variant = $code,)*
        }

        impl $kind {
            /// All values, in the order of their codes.
            pub const VALUES: &[Self] = &[$(Self::$variant),*];

            /// The code in requests and records.
            pub const fn code(self) -> i8 {
                self as i8
            }

            /// The value with this code.
            pub const fn from_code(code: i8) -> Option<Self> {
                match code {
                    $($code => Some(Self::$variant),)*
                    _ => None,
                }
            }

            /// The name in Kafka's command lines and audit log, such as `DescribeConfigs`.
            pub const fn name(self) -> &'static str {
                match self {
                    $(Self::$variant => stringify!($variant),)*
                }
            }

            /// The name of Kafka's constant, such as `DESCRIBE_CONFIGS`.
            pub const fn constant(self) -> &'static str {
                match self {
                    $(Self::$variant => $constant,)*
                }
            }

            /// The value with this [name](Self::name) or [constant](Self::constant), in any case.
            pub fn parse(text: &str) -> Option<Self> {
                let is = |name: &str| name.eq_ignore_ascii_case(text);
                Self::VALUES.iter().copied().find(|value| is(value.name()) || is(value.constant()))
            }
        }

        impl fmt::Display for $kind {
            fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
                formatter.pad(self.name())
            }
        }
    };
}

kind! {
    /// An operation on a resource. `All` occurs only in ACLs.
    Operation {
        All = 2 "ALL",
        Read = 3 "READ",
        Write = 4 "WRITE",
        Create = 5 "CREATE",
        Delete = 6 "DELETE",
        Alter = 7 "ALTER",
        Describe = 8 "DESCRIBE",
        ClusterAction = 9 "CLUSTER_ACTION",
        DescribeConfigs = 10 "DESCRIBE_CONFIGS",
        AlterConfigs = 11 "ALTER_CONFIGS",
        IdempotentWrite = 12 "IDEMPOTENT_WRITE",
        CreateTokens = 13 "CREATE_TOKENS",
        DescribeTokens = 14 "DESCRIBE_TOKENS",
        TwoPhaseCommit = 15 "TWO_PHASE_COMMIT",
    }
}

kind! {
    /// The type of a resource.
    ResourceType {
        Topic = 2 "TOPIC",
        Group = 3 "GROUP",
        Cluster = 4 "CLUSTER",
        TransactionalId = 5 "TRANSACTIONAL_ID",
        DelegationToken = 6 "DELEGATION_TOKEN",
        User = 7 "USER",
    }
}

kind! {
    /// The comparison of the resource name of an ACL with the name of a resource.
    PatternType {
        Literal = 3 "LITERAL",
        Prefixed = 4 "PREFIXED",
    }
}

kind! {
    /// Whether an ACL denies or allows.
    Permission {
        Deny = 2 "DENY",
        Allow = 3 "ALLOW",
    }
}

impl Operation {
    /// Whether an ACL with this operation and `permission` applies to `requested`. Allowing an
    /// operation can imply another; denying never does.
    pub fn applies_to(self, permission: Permission, requested: Self) -> bool {
        let implies = matches!(
            (self, requested),
            (Self::Read | Self::Write | Self::Delete | Self::Alter, Self::Describe)
                | (Self::AlterConfigs, Self::DescribeConfigs)
        );
        self == requested || self == Self::All || (implies && permission == Permission::Allow)
    }
}

impl ResourceType {
    /// The operations that exist for resources of this type, without `All`.
    pub const fn operations(self) -> &'static [Operation] {
        use Operation::{
            Alter, AlterConfigs, ClusterAction, Create, CreateTokens, Delete, Describe,
            DescribeConfigs, DescribeTokens, IdempotentWrite, Read, TwoPhaseCommit, Write,
        };
        match self {
            Self::Topic => {
                &[Read, Write, Create, Delete, Alter, Describe, DescribeConfigs, AlterConfigs]
            }
            Self::Group => &[Read, Delete, Describe, DescribeConfigs, AlterConfigs],
            Self::Cluster => &[
                Create,
                Alter,
                Describe,
                ClusterAction,
                DescribeConfigs,
                AlterConfigs,
                IdempotentWrite,
            ],
            Self::TransactionalId => &[Write, Describe, TwoPhaseCommit],
            Self::DelegationToken => &[Describe],
            Self::User => &[CreateTokens, DescribeTokens],
        }
    }
}
