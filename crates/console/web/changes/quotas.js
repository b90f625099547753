// The buttons that set and remove quotas.

import { field } from "../components/dialog.js";
import { dependent, fieldRow, select, textInput } from "../components/form.js";
import { h, plain } from "../lib/dom.js";
import { changeButton, changeColumns } from "./review.js";

/**
 * @typedef {object} Quotas
 * @property {Record<string, string | null>} entity Names by type; null stands for the default.
 * @property {Record<string, number>} values
 */

/** @type {Record<string, string>} */
export const ENTITY_TYPES = { user: "User", "client-id": "Client id", ip: "IP address" };

/** @type {Record<string, string>} */
const CLIENT_UNITS = {
  producer_byte_rate: "Bytes per second and broker, such as 10MiB.",
  consumer_byte_rate: "Bytes per second and broker, such as 10MiB.",
  request_percentage: "Percent of one thread of each broker.",
  controller_mutation_rate: "Partitions created or deleted per second.",
};
const IP_UNITS = { connection_creation_rate: "Connections per second and broker." };

export function addQuotasButton() {
  return changeButton("Add quotas", addition, { class: "primary" });
}

export function quotaColumns() {
  return changeColumns((/** @type {Quotas} */ { entity, values }) => {
    const names = Object.entries(entity).map(([type, name]) => `${type} ${name ?? "default"}`);
    const edit = () => {
      const { fields, read } = valueFields("ip" in entity, values);
      return {
        title: "Edit quotas",
        fields: [fields, h("p", { class: "muted" }, "An empty field removes the quota.")],
        request: () => ({ kind: "editQuotas", entity, values: read() }),
      };
    };
    const props = { class: "small quiet", "aria-label": `Edit ${plain(names.join(", "))}` };
    return changeButton("Edit", edit, props);
  });
}

function addition() {
  const kinds = { ...ENTITY_TYPES, "user client-id": "User and client id" };
  const kind = select(kinds);
  const forms = Object.keys(kinds).map((key) => {
    const names = key
      .split(" ")
      .map((type) => ({ type, input: textInput({ placeholder: "The default for all" }) }));
    const { fields, read } = valueFields(key === "ip", {});
    const request = () => ({
      kind: "editQuotas",
      entity: Object.fromEntries(names.map((it) => [it.type, it.input.value.trim() || null])),
      values: read(),
    });
    const nameFields = names.map(({ type, input }) => field(ENTITY_TYPES[type], input));
    return { key, fields: [fieldRow(nameFields), fields], request };
  });
  const fieldsByKind = Object.fromEntries(forms.map(({ key, fields }) => [key, fields]));
  return {
    fields: [field("Applies to", kind), dependent(kind, fieldsByKind)],
    request: () => forms[kind.selectedIndex].request(),
  };
}

/**
 * The fields of an entity's quotas. `read` returns the values that were changed.
 * @param {boolean} isAddress
 * @param {Record<string, number>} current
 */
function valueFields(isAddress, current) {
  const inputs = Object.entries(isAddress ? IP_UNITS : CLIENT_UNITS).map(([key, unit]) => {
    const value = String(current[key] ?? "");
    return { key, unit, value, input: textInput({ value }) };
  });
  const changed = () => inputs.filter(({ input, value }) => input.value !== value);
  return {
    fields: fieldRow(inputs.map(({ key, unit, input }) => field(key, input, unit))),
    read: () => Object.fromEntries(changed().map(({ key, input }) => [key, input.value || null])),
  };
}
