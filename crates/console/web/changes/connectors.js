// The buttons that pause, resume and restart a connector.

import { hasFailed } from "../components/connector.js";
import { changeButton } from "./review.js";

/** @param {import("../components/connector.js").Connector} connector */
export function connectorButtons(connector) {
  const { name, status } = connector;
  const control = (/** @type {string} */ label, /** @type {string} */ action) =>
    changeButton(label, () => ({ request: () => ({ kind: "connector", name, action }) }));
  return [
    ["PAUSED", "STOPPED"].includes(status.state)
      ? control("Resume", "resume")
      : control("Pause", "pause"),
    control("Restart", "restart"),
    hasFailed(connector) && control("Restart failed", "restartFailed"),
  ];
}
