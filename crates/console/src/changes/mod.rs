//! Changes of the cluster. Each is planned twice from the cluster's current state: for the preview,
//! and again when it is confirmed.
//!
//! Invariants:
//! - Planning changes nothing.
//! - A plan is executed only if its before and after are those that the person has seen.

mod acls;
mod balancer;
mod configs;
mod connector_configs;
mod connectors;
mod emptying;
mod groups;
mod leaders;
mod offsets;
mod plan;
mod quotas;
mod replicas;
mod requests;
mod schemas;
mod topics;

use serde::Deserialize;

use crate::error::Result;
use crate::http::Caller;

pub(crate) use configs::is_restricted;
pub(crate) use plan::Plan;

#[derive(Deserialize)]
#[serde(tag = "kind", rename_all = "camelCase", deny_unknown_fields)]
pub(crate) enum Change {
    CreateTopic(topics::Creation),
    DeleteTopic {
        topic: String,
    },
    AddPartitions {
        topic: String,
        total: i32,
    },
    EmptyTopic(emptying::Emptying),
    EditConfig(configs::Edit),
    EditAcls(acls::Edit),
    EditQuotas(quotas::Edit),
    DeleteGroup {
        group: String,
    },
    ResetOffsets(offsets::Reset),
    ElectLeaders(leaders::Election),
    MoveReplicas(replicas::Move),
    CancelMoves {
        topic: Option<String>,
    },
    ClearThrottles,
    PauseBalancer,
    ResumeBalancer,
    Connector {
        name: String,
        action: connectors::Action,
    },
    CreateConnector(connector_configs::Edit),
    EditConnector(connector_configs::Edit),
    DeleteConnector {
        name: String,
        #[serde(default, rename = "dropsSlot")]
        drops_slot: bool,
    },
    ResetConnectorOffsets {
        name: String,
    },
    RegisterSchema(schemas::Registration),
    DeleteSchema {
        subject: String,
        version: Option<u32>,
    },
    SetCompatibility {
        subject: String,
        level: String,
    },
}

impl Change {
    pub(crate) async fn plan(self, caller: &Caller) -> Result<Plan> {
        match self {
            Self::CreateTopic(creation) => topics::create(caller, creation).await,
            Self::DeleteTopic { topic } => topics::delete(caller, topic).await,
            Self::AddPartitions { topic, total } => topics::grow(caller, topic, total).await,
            Self::EmptyTopic(request) => emptying::empty(caller, request).await,
            Self::EditConfig(edit) => configs::edit(caller, edit).await,
            Self::EditAcls(edit) => acls::edit(caller, edit).await,
            Self::EditQuotas(edit) => quotas::edit(caller, edit).await,
            Self::DeleteGroup { group } => groups::delete(caller, group).await,
            Self::ResetOffsets(reset) => offsets::reset(caller, reset).await,
            Self::ElectLeaders(election) => leaders::elect(caller, election).await,
            Self::MoveReplicas(request) => replicas::start(caller, request).await,
            Self::CancelMoves { topic } => replicas::cancel(caller, topic).await,
            Self::ClearThrottles => replicas::clear_throttles(caller).await,
            Self::PauseBalancer => balancer::set_paused(caller, true).await,
            Self::ResumeBalancer => balancer::set_paused(caller, false).await,
            Self::Connector { name, action } => connectors::control(caller, name, action).await,
            Self::CreateConnector(edit) => connector_configs::create(caller, edit).await,
            Self::EditConnector(edit) => connector_configs::edit(caller, edit).await,
            Self::DeleteConnector { name, drops_slot } => {
                connectors::delete(caller, name, drops_slot).await
            }
            Self::ResetConnectorOffsets { name } => connectors::reset_offsets(caller, name).await,
            Self::RegisterSchema(registration) => schemas::register(caller, registration).await,
            Self::DeleteSchema { subject, version } => {
                schemas::delete(caller, subject, version).await
            }
            Self::SetCompatibility { subject, level } => {
                schemas::set_compatibility(caller, subject, level).await
            }
        }
    }
}
