// The buttons that pause, resume and restart a connector.

import { changeButton } from "./review.js";

/** @param {import("../components/connector.js").Connector} connector */
export function connectorButtons({ name, status, tasks }) {
  const control = (/** @type {string} */ label, /** @type {string} */ action) =>
    changeButton(label, () => ({ request: () => ({ kind: "connector", name, action }) }));
  return [
    ["PAUSED", "STOPPED"].includes(status.state)
      ? control("Resume", "resume")
      : control("Pause", "pause"),
    control("Restart", "restart"),
    [status, ...tasks].some((it) => it.state === "FAILED") &&
      control("Restart failed", "restartFailed"),
  ];
}
