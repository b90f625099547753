// The buttons that elect leaders and move replicas. Without a topic, they apply to the cluster.

import { field } from "../components/dialog.js";
import {
  dependent,
  fieldRow,
  idsInput,
  idsOf,
  numberInput,
  numberOf,
  select,
} from "../components/form.js";
import { changeButton, changeColumns } from "./review.js";

const ELECTIONS = {
  preferred: "Preferred: the first replica, if it is in sync",
  unclean: "Unclean: any replica of an offline partition",
};
const FOLLOW_UPS = {
  cancelMoves: "Cancel running moves",
  clearThrottles: "Remove the throttles of all topics",
};

/** @param {string} [topic] */
export function electLeadersButton(topic) {
  return changeButton("Elect leaders", () => {
    const type = select(ELECTIONS);
    return {
      fields: topic && field("Election type", type),
      request: () => ({ kind: "electLeaders", topic, isUnclean: type.value === "unclean" }),
    };
  });
}

/** @param {{ topic?: string, broker?: number }} [scope] */
export function moveReplicasButton({ topic, broker } = {}) {
  return changeButton("Move replicas", () => {
    const action = select({
      move: topic ? "Set the replication factor" : "Move all replicas off a broker",
      ...FOLLOW_UPS,
    });
    const number = numberInput(topic ? 1 : 0, { required: true, value: broker });
    const move = throttled(field(topic ? "Replication factor" : "Broker", number), () =>
      topic ? { factor: { topic, count: numberOf(number) } } : { drain: numberOf(number) },
    );
    return {
      fields: [field("Action", action), dependent(action, { move: move.fields })],
      request: () => (action.value === "move" ? move.request() : { kind: action.value, topic }),
    };
  });
}

/** @param {string} topic */
export function partitionColumns(topic) {
  return changeColumns(
    (/** @type {{ index: number, replicas: number[] }} */ { index, replicas }) => {
      const title = `Move partition ${index}`;
      const describe = () => {
        const brokers = idsInput({ required: true, value: replicas.join(", ") });
        const placement = () => ({
          partition: { topic, partition: index, replicas: idsOf(brokers) },
        });
        return {
          title,
          ...throttled(field("Brokers", brokers, "The first is the preferred leader."), placement),
        };
      };
      return changeButton("Move", describe, { class: "small quiet", "aria-label": title });
    },
  );
}

/**
 * @param {HTMLElement} placementField
 * @param {() => object} placement
 */
function throttled(placementField, placement) {
  const mebibytes = numberInput(0.001, { placeholder: "None", step: "any", max: 4095 });
  return {
    fields: fieldRow(placementField, field("Throttle", mebibytes, "In MiB/s for each broker.")),
    request: () => ({
      kind: "moveReplicas",
      placement: placement(),
      throttle: Math.round(Number(mebibytes.value) * 2 ** 20) || null,
    }),
  };
}
