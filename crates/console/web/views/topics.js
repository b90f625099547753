// The list of topics, troubled ones first.

import { createTopicButton } from "../changes/topics.js";
import { tag } from "../components/badge.js";
import { sparkline } from "../components/chart.js";
import { empty, pageHeader } from "../components/layout.js";
import { live } from "../components/live.js";
import { filterBox, pagedTable } from "../components/table.js";
import { RECORDS_HINT, SIZE_HINT, healthBadge, topicLink } from "../components/topic.js";
import { get } from "../lib/api.js";
import { bytes, count, rate } from "../lib/format.js";

/** @import { Topic } from "../components/topic.js" */

/** @type {import("../components/table.js").TableSpec<Topic>} */
const TOPICS = {
  label: "Topics",
  key: (row) => row.name,
  columns: [
    {
      label: "Topic",
      sort: "name",
      wrap: true,
      cell: (row) => [topicLink(row.name), row.isInternal && tag("internal")],
    },
    { label: "State", sort: "health", cell: (row) => healthBadge(row.health) },
    {
      label: "Partitions",
      sort: "partitions",
      numeric: true,
      cell: (row) => count(row.partitionCount),
    },
    { label: "Replicas", sort: "replication", numeric: true, cell: (row) => row.replicationFactor },
    {
      label: "Records",
      sort: "records",
      numeric: true,
      hint: RECORDS_HINT,
      cell: (row) => count(row.recordCount),
    },
    {
      label: "Size",
      sort: "size",
      numeric: true,
      hint: SIZE_HINT,
      cell: (row) => bytes(row.sizeBytes),
    },
    {
      label: "Records/s",
      sort: "rate",
      numeric: true,
      cell: (row) => [rate(row.rates.at(-1)), sparkline(row.rates)],
    },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const load = () => get("/api/topics", page.params, page.signal);
  const none = () => empty("No topics", "The cluster has no topic that you may describe.");
  return [
    pageHeader({
      title: "Topics",
      actions: [filterBox(page, "Filter topics"), createTopicButton()],
    }),
    live(page, load, (list) => pagedTable(page, { ...TOPICS, empty: none() }, list)),
  ];
};
