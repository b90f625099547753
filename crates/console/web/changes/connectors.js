// The buttons that create, edit, control and delete a connector.

import { hasFailed } from "../components/connector.js";
import { field } from "../components/dialog.js";
import { checkbox, pairsOf, select, textInput } from "../components/form.js";
import { get, post } from "../lib/api.js";
import { h, plain } from "../lib/dom.js";
import { navigate } from "../lib/router.js";
import { session } from "../lib/session.js";
import { changeButton, loadingChangeButton } from "./review.js";

const FORMATS = "One name=value per line, or JSON.";

export function createConnectorButton() {
  const props = { class: "primary" };
  return session.canReadRecords && loadingChangeButton("Create connector", creation, props);
}

/** @param {import("../components/connector.js").Connector} connector */
export function connectorButtons(connector) {
  const { name, status } = connector;
  const control = (/** @type {string} */ label, /** @type {string} */ action, key = label) =>
    changeButton(label, () => ({ request: () => ({ kind: "connector", name, action }) }), { key });
  const reset = () => ({ request: () => ({ kind: "resetConnectorOffsets", name }) });
  return [
    session.canReadRecords && loadingChangeButton("Edit", () => edit(name)),
    ["PAUSED", "STOPPED"].includes(status.state)
      ? control("Resume", "resume", "toggle")
      : control("Pause", "pause", "toggle"),
    status.state === "STOPPED" ? changeButton("Reset offsets", reset) : control("Stop", "stop"),
    control("Restart", "restart"),
    hasFailed(connector) && control("Restart failed", "restartFailed"),
    changeButton("Delete", () => deletion(connector), { class: "danger" }),
  ];
}

/** @param {import("../components/connector.js").Connector} connector */
function deletion({ name, class: plugin }) {
  const slot = checkbox("Also drop the replication slot, and a publication that only it uses");
  const isPostgresSource = /(^|\.)Postgres(Connector)?$/.test(plugin ?? "");
  return {
    fields: isPostgresSource && slot.element,
    request: () => ({ kind: "deleteConnector", name, dropsSlot: slot.input.checked }),
    onApplied: () => navigate("/connectors"),
  };
}

async function creation() {
  /** @type {{ classes: string[] }} */
  const { classes } = await get("/api/connector/plugins", {});
  const name = textInput({ required: true });
  const plugin = select(Object.fromEntries(classes.map((it) => [it, plain(it)])));
  const area = configArea("");
  return {
    fields: [field("Name", name), field("Class", plugin), field("Configuration", area, FORMATS)],
    request: () => ({
      kind: "createConnector",
      name: name.value,
      values: { "connector.class": plugin.value, ...valuesOf(area) },
    }),
  };
}

/** @param {string} name */
async function edit(name) {
  /** @type {{ config: Record<string, string | null> }} */
  const { config } = await post("/api/connector/config", { name });
  delete config.name;
  const entries = Object.entries(config);
  const fitsLine = (/** @type {string | null} */ part) =>
    part !== null && part === plain(part).trim();
  const area = configArea(
    entries.every(([key, value]) => /^\w[^=]*$/.test(key) && fitsLine(key) && fitsLine(value))
      ? entries.map((entry) => entry.join("=")).join("\n")
      : JSON.stringify(config, null, 2),
  );
  // Only the differences are sent, so the edit keeps what others have changed meanwhile.
  const request = () => {
    const values = valuesOf(area);
    const removed = entries.filter(([key]) => !Object.hasOwn(values, key));
    const changed = Object.entries(values).filter(([key, value]) => value !== config[key]);
    const edits = [...removed.map(([key]) => [key, null]), ...changed];
    return { kind: "editConnector", name, values: Object.fromEntries(edits) };
  };
  const hint = `${FORMATS} Leave [hidden] as it is to keep a secret.`;
  return { title: "Edit connector", fields: field("Configuration", area, hint), request };
}

/** @param {string} value */
function configArea(value) {
  return h("textarea", { rows: 12, spellcheck: "false", autocomplete: "off", value });
}

/**
 * JSON is an object of keys and values, or has one in its field `config`.
 * @param {HTMLTextAreaElement} area
 * @returns {Record<string, string | null>}
 */
function valuesOf(area) {
  if (!area.value.trimStart().startsWith("{")) {
    return Object.fromEntries(pairsOf(area).map(([key, value]) => [key, value.trim()]));
  }
  const json = JSON.parse(area.value);
  const entries = Object.entries(json.config instanceof Object ? json.config : json);
  return Object.fromEntries(
    entries.map(([key, value]) => {
      if (value instanceof Object) throw new Error(`write the value of ${key} as a string`);
      return [key, value === null ? null : String(value)];
    }),
  );
}
