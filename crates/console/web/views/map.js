// The live replica map, with the timeline beside it, and the preview of the balancer's plan on it.

import { electLeadersButton, moveReplicasButton } from "../changes/replicas.js";
import { createTopicButton } from "../changes/topics.js";
import { brokersUp } from "../components/broker.js";
import { commandBox } from "../components/command.js";
import { card, empty, notice, pageHeader, stats } from "../components/layout.js";
import { live } from "../components/live.js";
import { planCard, previewButton, previewChanges, shownPlan } from "../components/plan.js";
import { replicaGrid } from "../components/replica-grid.js";
import { legend } from "../components/replica.js";
import { filterBox, noMatches, pager } from "../components/table.js";
import { timelineCard } from "../components/timeline.js";
import { get } from "../lib/api.js";
import { h, text } from "../lib/dom.js";
import { count } from "../lib/format.js";

/** @import { Topic } from "../components/replica-grid.js" */
/**
 * @typedef {object} Cluster
 * @property {import("../components/broker.js").Broker[]} nodes
 * @property {number | null} controller
 * @property {Partial<Record<import("../components/topic.js").Health, number>>} partitionCounts
 * @property {number} movingCount
 * @property {boolean} isQuorumLost
 * @property {boolean} isStale
 * @property {import("../components/timeline.js").Timeline} timeline
 * @property {number} nowMs
 */

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const topic = page.params.get("topic");
  const load = () => get("/api/map", page.params, page.signal);
  return [
    topic === null
      ? pageHeader({
          title: "Replica map",
          actions: [
            filterBox(page, "Filter topics"),
            previewButton(),
            h("a", { class: "button", href: "/map/balancer" }, "Balancer"),
            moveReplicasButton(),
            electLeadersButton(),
          ],
        })
      : pageHeader({
          title: text(topic),
          parent: { label: "Replica map", href: "/map" },
          actions: [previewButton(), moveReplicasButton({ topic }), electLeadersButton(topic)],
        }),
    live(page, load, (map) => render(page, map), previewChanges),
  ];
};

/**
 * @param {import("../lib/router.js").Page} page
 * @param {import("../components/table.js").List<Topic> & { cluster: Cluster }} map
 */
function render(page, map) {
  const { cluster, rows, command } = map;
  const advice = "Create a topic, and its replicas appear here.";
  const none = noMatches(page) || empty("No topics", advice, createTopicButton());
  const style = { "--nodes": cluster.nodes.length };
  const plan = shownPlan();
  const grid = card(
    {
      title: cluster.isStale ? "Last known replicas" : "Replicas",
      aside: legend(plan !== undefined && plan.moveCount > 0),
    },
    replicaGrid(page, cluster, rows, plan),
    rows.length === 0 && none,
    map.total > map.limit && pager(page, map),
  );
  return [
    !cluster.isStale && [cluster.isQuorumLost && quorumNotice(), figures(cluster)],
    planCard(rows),
    h("div", { class: cluster.isStale ? "map stale" : "map", style }, grid, timelineCard(cluster)),
    command && commandBox(command),
  ];
}

function quorumNotice() {
  const title = h("strong", null, "There is no active controller. ");
  return notice("critical", title, "Leaders cannot fail over, and the ISRs below may be stale.");
}

/** @param {Cluster} cluster */
function figures({ nodes, partitionCounts, movingCount }) {
  const { inSync = 0, underReplicated = 0, underMinIsr = 0, offline = 0 } = partitionCounts;
  const total = inSync + underReplicated + underMinIsr + offline;
  /** @type {(tone: string, value: number) => HTMLElement} */
  const problem = (tone, value) => h("span", { class: value > 0 && `toned ${tone}` }, count(value));
  return stats([
    brokersUp(nodes),
    { label: "Partitions in sync", value: count(inSync), note: `of ${count(total)}` },
    { label: "Moving", value: problem("info", movingCount) },
    { label: "Under-replicated", value: problem("warning", underReplicated) },
    { label: "Below min ISR", value: problem("critical", underMinIsr) },
    { label: "Offline", value: problem("critical", offline) },
  ]);
}
