// The groups of the cluster or of one topic, with their lag.

import { tag } from "../components/badge.js";
import { sparkline } from "../components/chart.js";
import { LAG_COLUMNS, forecastBadge, groupLink, stateBadge } from "../components/group.js";
import { empty, pageHeader } from "../components/layout.js";
import { filterBox, liveTable } from "../components/table.js";
import { topicHeader, topicLink } from "../components/topic.js";
import { text, withCommas } from "../lib/dom.js";
import { count } from "../lib/format.js";

/**
 * @typedef {import("../components/group.js").Progress & {
 *   id: string,
 *   type: string | null,
 *   protocolType: string,
 *   memberCount: number | null,
 *   topics: string[],
 *   topicCount: number,
 *   curve: (number | null)[],
 * }} Group
 */

/** @type {import("../components/table.js").TableSpec<Group>} */
const GROUPS = {
  label: "Groups",
  key: (row) => row.id,
  columns: [
    { label: "Group", sort: "id", wrap: true, cell: name },
    { label: "State", sort: "state", cell: (row) => stateBadge(row.state) },
    { label: "Members", sort: "members", numeric: true, cell: (row) => count(row.memberCount) },
    { label: "Topics", wrap: true, cell: topicList },
    ...LAG_COLUMNS,
    { label: "Trend", cell: (row) => sparkline(row.curve) },
    { label: "Forecast", cell: forecastBadge },
  ],
};

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const topic = page.params.get("topic");
  const filter = filterBox(page, "Filter groups");
  const none = () => empty("No groups", "A group appears when a consumer joins it or commits.");
  return [
    topic === null ? pageHeader({ title: "Groups", actions: filter }) : topicHeader(topic, filter),
    liveTable(page, "/api/groups", GROUPS, none),
  ];
};

/** @param {Group} group */
function name({ id, protocolType }) {
  const isOfConsumers = protocolType === "" || protocolType === "consumer";
  return [groupLink(id), !isOfConsumers && tag(text(protocolType))];
}

/** @param {Group} group */
function topicList({ topics, topicCount }) {
  const links = withCommas(topics.map((topic) => topicLink(topic)));
  return [links, topicCount > topics.length && tag(`+${count(topicCount - topics.length)}`)];
}
