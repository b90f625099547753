// The configuration of a topic, overrides first.

import { configTable } from "../components/config-table.js";
import { topicHeader } from "../components/topic.js";

/** @type {import("../lib/router.js").View} */
export default (page) => [
  topicHeader(page.params.get("topic") ?? ""),
  configTable(page, "/api/topic/config"),
];
