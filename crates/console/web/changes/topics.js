// The buttons that create and delete topics and add partitions.

import { field } from "../components/dialog.js";
import { fieldRow, numberInput, numberOf, pairsOf, textInput } from "../components/form.js";
import { url } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { navigate } from "../lib/router.js";
import { changeButton } from "./review.js";

export function createTopicButton() {
  return changeButton("Create topic", creation, { class: "primary" });
}

/** @param {string} topic */
export function deleteTopicButton(topic) {
  const request = () => ({ kind: "deleteTopic", topic });
  return changeButton("Delete", () => ({ request, onApplied: () => navigate("/topics") }), {
    class: "danger",
  });
}

/** @param {string} topic */
export function addPartitionsButton(topic) {
  return changeButton("Add partitions", () => {
    const total = numberInput(2, { required: true });
    return {
      fields: field("Total number of partitions", total),
      request: () => ({ kind: "addPartitions", topic, total: numberOf(total) }),
    };
  });
}

function creation() {
  const name = textInput({ required: true });
  const partitions = numberInput(1, { placeholder: "Cluster default" });
  const factor = numberInput(1, { placeholder: "Cluster default", max: 32767 });
  const configs = h("textarea", {
    rows: 3,
    spellcheck: "false",
    placeholder: "cleanup.policy=compact",
  });
  return {
    fields: [
      field("Name", name),
      fieldRow(field("Partitions", partitions), field("Replication factor", factor)),
      field("Configuration", configs, "One override per line."),
    ],
    request: () => ({
      kind: "createTopic",
      topic: name.value,
      partitions: numberOf(partitions),
      replicationFactor: numberOf(factor),
      configs: Object.fromEntries(pairsOf(configs).map(([key, value]) => [key, value.trim()])),
    }),
    onApplied: () => navigate(url("/topic", { topic: name.value })),
  };
}
