//! Feature levels of a cluster (KIP-584).

use std::collections::BTreeMap;

use protocol::generated::update_features_request::FeatureUpdateKey;
use protocol::generated::{ApiVersionsRequest, UpdateFeaturesRequest};
use protocol::{ApiKey, Collect};

use super::call::{Call, Route};
use super::retry::Attempt;
use super::{Admin, Outcomes};
use crate::{Error, Result};

/// The features as one node knows them.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct FeatureMetadata {
    /// The lowest and the highest level that the node supports.
    pub supported: BTreeMap<String, (i16, i16)>,
    /// The level of the cluster, unless that is 0.
    pub finalized: BTreeMap<String, i16>,
    /// The epoch of the finalized levels; none if the node does not know them.
    pub epoch: Option<i64>,
}

/// The direction in which levels may change. The discriminant is its id in requests.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpgradeType {
    /// Only upwards.
    Upgrade = 1,
    /// Downwards, unless metadata would be lost.
    SafeDowngrade = 2,
    /// Downwards, even if metadata is lost.
    UnsafeDowngrade = 3,
}

impl Admin {
    /// Describes the features as this node knows them, or as any node does.
    ///
    /// ```no_run
    /// # async fn example(admin: klamm_client::Admin) -> klamm_client::Result<()> {
    /// let features = admin.describe_features(None).await?;
    /// println!("{:?}", features.finalized.get("metadata.version"));
    /// # Ok(())
    /// # }
    /// ```
    ///
    /// # Errors
    /// When the node is unknown or does not respond in time.
    pub async fn describe_features(&self, node_id: Option<i32>) -> Result<FeatureMetadata> {
        let send = |attempt: Attempt| async move {
            let request = ApiVersionsRequest {
                client_software_name: "klamm".into(),
                client_software_version: env!("CARGO_PKG_VERSION").into(),
                ..Default::default()
            };
            let response = attempt.send(&request, 4).await?;
            let response = response.decode()?;
            Error::check(response.error_code, None)?;
            let supported = response.supported_features.into_iter();
            let finalized = response.finalized_features.into_iter();
            Ok(FeatureMetadata {
                supported: supported
                    .map(|it| (it.name.into_owned(), (it.min_version, it.max_version)))
                    .collect_map(),
                finalized: finalized
                    .map(|it| (it.name.into_owned(), it.max_version_level))
                    .collect_map(),
                epoch: Some(response.finalized_features_epoch).filter(|epoch| *epoch >= 0),
            })
        };
        let call = Call::idempotent("describeFeatures").served_by_controllers();
        self.call(call, node_id.map_or(Route::Any, Route::Node), send).await
    }

    /// Changes the levels of features; level 0 disables one. With `validate_only` nothing changes.
    #[must_use = "each item may have failed"]
    pub async fn update_features(
        &self,
        levels: &BTreeMap<String, i16>,
        upgrade_type: UpgradeType,
        validate_only: bool,
    ) -> Outcomes<String> {
        let send = |attempt: Attempt, names: Vec<String>| async move {
            // Version 0 has a flag instead of the type, and cannot express an unsafe downgrade.
            let allow_downgrade = upgrade_type == UpgradeType::SafeDowngrade
                && attempt.connection.version(ApiKey::UpdateFeatures, 2)? == 0;
            let upgrade_type = if allow_downgrade { UpgradeType::Upgrade } else { upgrade_type };
            let updates = names.iter().map(|name| FeatureUpdateKey {
                feature: name.into(),
                max_version_level: levels[name],
                allow_downgrade,
                upgrade_type: upgrade_type as i8,
            });
            let request = UpdateFeaturesRequest {
                timeout_ms: attempt.timeout_ms,
                feature_updates: updates.collect(),
                validate_only,
            };
            let response = attempt.send(&request, 2).await?;
            let response = response.decode()?;
            Error::check(response.error_code, response.error_message.as_deref())?;
            // From version 2 on, the response lists no features.
            let mut outcomes: Outcomes<_> =
                names.iter().map(|it| (it.clone(), Ok(()))).collect_map();
            outcomes.extend(response.results.into_iter().map(|it| {
                (it.feature.into_owned(), Error::check(it.error_code, it.error_message.as_deref()))
            }));
            Ok(outcomes)
        };
        let items = Route::Controller.for_all(levels.keys().cloned());
        self.call_each(Call::change("updateFeatures").served_by_controllers(), items, send).await
    }
}
