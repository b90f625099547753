//! The operators of a stream whose closures can fail, or are asynchronous.
//!
//! Invariant: each operator has the same node name as its infallible form, so either form can
//! replace the other in a running application.

use std::sync::Arc;

use super::graph::FILTER;
use super::step::Role;
use super::stream::{Stream, derive};
use crate::error::{BoxError, Error};
use crate::processor::AsyncMapper;
use crate::record::Data;

const MAP_VALUES: &str = "KSTREAM-MAPVALUES-";

/// The error of a closure goes to the processing error handler; by default it stops the
/// application.
impl<K: Data, V: Data> Stream<K, V> {
    /// As [`Self::filter`], with a closure that can fail.
    pub fn try_filter(
        &self,
        predicate: impl Fn(&K, &V) -> Result<bool, BoxError> + Send + Sync + 'static,
    ) -> Self {
        self.apply(FILTER, move |record, context| {
            let is_kept = predicate(&record.key, &record.value).map_err(Error::processing)?;
            if is_kept { context.forward(record) } else { Ok(()) }
        })
        .with_role(Role::Passes)
    }

    /// As [`Self::map`], with a closure that can fail.
    pub fn try_map<K2: Data, V2: Data>(
        &self,
        mapper: impl Fn(&K, &V) -> Result<(K2, V2), BoxError> + Send + Sync + 'static,
    ) -> Stream<K2, V2> {
        self.apply("KSTREAM-MAP-", move |record, context| {
            let pair = mapper(&record.key, &record.value).map_err(Error::processing)?;
            context.forward(record.map(|_, _| pair))
        })
        .with_changed_key()
    }

    /// As [`Self::map_values`], with a closure that can fail.
    ///
    /// ```
    /// # let app = klamm_streams::Streams::new("app");
    /// let texts = app.stream::<String, String>("texts");
    /// texts.try_map_values(|text| Ok(text.parse::<i64>()?)).to("numbers");
    /// ```
    pub fn try_map_values<V2: Data>(
        &self,
        mapper: impl Fn(&V) -> Result<V2, BoxError> + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.try_map_values_with_key(move |_, value| mapper(value))
    }

    /// As [`Self::try_map_values`], with access to the key.
    pub fn try_map_values_with_key<V2: Data>(
        &self,
        mapper: impl Fn(&K, &V) -> Result<V2, BoxError> + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.apply(MAP_VALUES, move |record, context| {
            let value = mapper(&record.key, &record.value).map_err(Error::processing)?;
            context.forward(record.with_value(value))
        })
        .with_role(Role::ChangesValue)
    }

    /// As [`Self::flat_map`], with a closure that can fail.
    pub fn try_flat_map<K2: Data, V2: Data, I: IntoIterator<Item = (K2, V2)>>(
        &self,
        mapper: impl Fn(&K, &V) -> Result<I, BoxError> + Send + Sync + 'static,
    ) -> Stream<K2, V2> {
        self.apply("KSTREAM-FLATMAP-", move |record, context| {
            let pairs = mapper(&record.key, &record.value).map_err(Error::processing)?;
            let mut results = pairs.into_iter().map(|(key, value)| derive(&record, key, value));
            results.try_for_each(|result| context.forward(result))
        })
        .with_changed_key()
    }

    /// As [`Self::flat_map_values`], with a closure that can fail.
    pub fn try_flat_map_values<V2: Data, I: IntoIterator<Item = V2>>(
        &self,
        mapper: impl Fn(&V) -> Result<I, BoxError> + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.try_flat_map_values_with_key(move |_, value| mapper(value))
    }

    /// As [`Self::try_flat_map_values`], with access to the key.
    pub fn try_flat_map_values_with_key<V2: Data, I: IntoIterator<Item = V2>>(
        &self,
        mapper: impl Fn(&K, &V) -> Result<I, BoxError> + Send + Sync + 'static,
    ) -> Stream<K, V2> {
        self.apply("KSTREAM-FLATMAPVALUES-", move |record, context| {
            let values = mapper(&record.key, &record.value).map_err(Error::processing)?;
            let mut results = values.into_iter().map(|it| derive(&record, record.key.clone(), it));
            results.try_for_each(|result| context.forward(result))
        })
        .with_role(Role::ChangesValue)
    }

    /// As [`Self::select_key`], with a closure that can fail.
    pub fn try_select_key<K2: Data>(
        &self,
        selector: impl Fn(&K, &V) -> Result<K2, BoxError> + Send + Sync + 'static,
    ) -> Stream<K2, V> {
        self.apply("KSTREAM-KEY-SELECT-", move |record, context| {
            let key = selector(&record.key, &record.value).map_err(Error::processing)?;
            context.forward(record.with_key(key))
        })
        .with_changed_key()
    }

    /// As [`Self::for_each`], with a closure that can fail.
    pub fn try_for_each(
        &self,
        action: impl Fn(&K, &V) -> Result<(), BoxError> + Send + Sync + 'static,
    ) {
        self.apply::<(), ()>("KSTREAM-FOREACH-", move |record, _| {
            action(&record.key, &record.value).map_err(Error::processing)
        });
    }

    /// Replaces the value with the result of a future, such as a call of another service. Each task
    /// runs up to `limit` futures concurrently, and at least one.
    ///
    /// Results keep the order of their records. A task waits for all its futures before it commits,
    /// so the processing guarantee holds for the results. After a failure, a call is repeated.
    ///
    /// ```
    /// # async fn look_up(address: &str) -> std::io::Result<String> { Ok(address.into()) }
    /// # let app = klamm_streams::Streams::new("app");
    /// let addresses = app.stream::<String, String>("addresses");
    /// addresses.map_values_async(100, |it| async move { Ok(look_up(&it).await?) }).to("cities");
    /// ```
    pub fn map_values_async<V2: Data, F>(
        &self,
        limit: usize,
        mapper: impl Fn(V) -> F + Send + Sync + 'static,
    ) -> Stream<K, V2>
    where
        F: Future<Output = Result<V2, BoxError>> + Send + 'static,
    {
        self.map_values_async_with_key(limit, move |_, value| mapper(value))
    }

    /// As [`Self::map_values_async`], with access to the key.
    pub fn map_values_async_with_key<V2: Data, F>(
        &self,
        limit: usize,
        mapper: impl Fn(&K, V) -> F + Send + Sync + 'static,
    ) -> Stream<K, V2>
    where
        F: Future<Output = Result<V2, BoxError>> + Send + 'static,
    {
        let (name, mapper) = (self.cursor.operator_name(MAP_VALUES), Arc::new(mapper));
        let supplier = move || AsyncMapper::new(Arc::clone(&mapper), limit);
        Stream::new(self.cursor.add_processor(name, Vec::new(), supplier))
            .with_role(Role::ChangesValue)
    }
}
