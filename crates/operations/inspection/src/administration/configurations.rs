//! Configurations of topics, brokers and other resources: reading and changing them.

use anyhow::Result;
use client::admin::{ConfigEntry, ConfigOp, ConfigResource, ConfigResourceType};
use protocol::ErrorCode;

use super::{Administration, batches};
use crate::TOOL_TIMEOUT;
use crate::failure::first_failure;

impl Administration {
    /// The configuration of a resource, ordered by name.
    ///
    /// # Errors
    /// When the cluster rejects the request.
    pub async fn settings(
        &self,
        of: ConfigResource,
        with_synonyms: bool,
    ) -> Result<Vec<ConfigEntry>> {
        let admin = self.admin.with_timeout(TOOL_TIMEOUT);
        let described = admin.describe_configs(&[of], with_synonyms).await;
        Ok(described.into_values().next().transpose()?.unwrap_or_default())
    }

    /// The topics whose configuration satisfies `is_wanted`.
    ///
    /// # Errors
    /// When the cluster rejects the request for a topic that still exists.
    pub async fn topics_configured(
        &self,
        is_wanted: impl Fn(&[ConfigEntry]) -> bool,
    ) -> Result<Vec<String>> {
        let admin = self.admin.with_timeout(TOOL_TIMEOUT);
        let topics = admin.list_topics().await?;
        let resources = topics.iter().map(|topic| ConfigResource::topic(&*topic.name));
        let mut wanted = Vec::new();
        for batch in batches::<_, Vec<_>>(Vec::from_iter(resources)) {
            for (topic, entries) in admin.describe_configs(&batch, false).await {
                match entries {
                    Ok(entries) => wanted.extend(is_wanted(&entries).then_some(topic.name)),
                    Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
                    Err(error) => return Err(error.into()),
                }
            }
        }
        Ok(wanted)
    }

    /// The names of the resources of this type that have a configuration.
    ///
    /// # Errors
    /// When the cluster rejects the request.
    pub async fn configured_names(&self, of: ConfigResourceType) -> Result<Vec<String>> {
        Ok(self.admin.with_timeout(TOOL_TIMEOUT).list_config_resources(of).await?)
    }

    /// Changes configurations, each as a whole or not at all.
    ///
    /// # Errors
    /// When the cluster rejects one.
    pub async fn configure(
        &self,
        changes: impl IntoIterator<Item = (ConfigResource, Vec<ConfigOp>)>,
    ) -> Result<()> {
        let admin = self.admin.with_timeout(TOOL_TIMEOUT);
        for batch in batches::<_, Vec<_>>(changes) {
            first_failure(admin.incremental_alter_configs(&batch).await)?;
        }
        Ok(())
    }
}
