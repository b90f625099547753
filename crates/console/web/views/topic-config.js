// The configuration of a topic, overrides first.

import { configColumns } from "../changes/configs.js";
import { configTable } from "../components/config-table.js";
import { topicHeader } from "../components/topic.js";

/** @type {import("../lib/router.js").View} */
export default (page) => {
  const topic = page.params.get("topic") ?? "";
  return [topicHeader(topic), configTable(page, "/api/topic/config", configColumns({ topic }))];
};
