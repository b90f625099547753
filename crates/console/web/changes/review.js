// The dialog of every change: its form, then the server's before and after, then the confirmation.

import { commandBox } from "../components/command.js";
import { field, openDialog } from "../components/dialog.js";
import { diff } from "../components/diff.js";
import { button, form, textInput } from "../components/form.js";
import { card, notice } from "../components/layout.js";
import { table } from "../components/table.js";
import { toast } from "../components/toast.js";
import { post } from "../lib/api.js";
import { h, plain, text } from "../lib/dom.js";
import { UNKNOWN, count, sentence, withUnit } from "../lib/format.js";
import { session } from "../lib/session.js";
import { refresh } from "../lib/updates.js";

/** @import { Child, Props } from "../lib/dom.js" */
/** @typedef {{ subject: string, before: string | null, after: string | null }} Difference */

/**
 * @typedef {object} Preview
 * @property {string} title
 * @property {Difference[]} rows Empty if there is nothing to change; the title then says why.
 * @property {[string, string][] | null} diff The lines of a changed text, to show for the rows.
 * @property {string[]} warnings
 * @property {string | null} confirmation
 * @property {string} command
 * @property {object | null} pinned
 */

/**
 * @typedef {object} Change
 * @property {string} [title] By default, the label of the button.
 * @property {Child} [fields] Without fields, the dialog starts with the preview.
 * @property {() => object} request
 * @property {() => void} [onApplied]
 */

const ROW_COUNT_MAX = 1000;

/** @type {import("../components/table.js").TableSpec<Difference>} */
const DIFFERENCES = {
  label: "Before and after",
  key: (row) => row.subject,
  keepsColumns: true,
  columns: [
    { label: "Item", wrap: true, cell: (row) => text(row.subject) },
    {
      label: "Before",
      wrap: true,
      cell: (row) => h("span", { class: "muted" }, value(row.subject, row.before)),
    },
    {
      label: "After",
      wrap: true,
      cell: (row) =>
        h(row.after === row.before ? "span" : "strong", null, value(row.subject, row.after)),
    },
  ],
};

/**
 * The button of a change; nothing in a read-only console.
 * @param {string} label
 * @param {() => Change} describe Called for each dialog, so that it starts with fresh fields.
 * @param {Props} [props]
 */
export function changeButton(label, describe, props) {
  return dialogButton(label, () => changeDialog({ title: label, ...describe() }), props);
}

/**
 * Like `changeButton`, for a form that starts with data from the server.
 * @param {string} label
 * @param {() => Promise<Change>} load
 * @param {Props} [props]
 */
export function loadingChangeButton(label, load, props) {
  const open = () =>
    load().then(
      // A second click may have opened the dialog already.
      (change) => document.querySelector("dialog") ?? changeDialog({ title: label, ...change }),
      (error) => toast(text(sentence(error.message))),
    );
  return dialogButton(label, open, props);
}

/**
 * The label is the button's key, because an update of the page must not turn the focused button
 * into another change, such as "Delete".
 * @param {string} label
 * @param {() => unknown} open
 * @param {Props} [props]
 */
function dialogButton(label, open, props) {
  return session.canChange && button(label, open, { key: label, ...props });
}

/**
 * A table column of change buttons; none in a read-only console.
 * @template T
 * @param {(row: T) => Child} cell
 * @returns {import("../components/table.js").Column<T>[]}
 */
export function changeColumns(cell) {
  return session.canChange ? [{ label: "Actions", numeric: true, cell }] : [];
}

/** @param {Change & { title: string }} change */
function changeDialog({ title, fields, request, onApplied }) {
  const cancel = () => button("Cancel", () => dialog.close());
  const editor = form(review, fields, [
    cancel(),
    h("button", { class: "primary" }, fields ? "Review" : "Check again"),
  ]);
  const body = h("div", { class: "change" }, editor);
  // The confirmation of the previous change could be mistaken for that of this one.
  document.querySelector(".toast")?.remove();
  const dialog = openDialog(plain(title), body);
  if (!fields) editor.requestSubmit();

  /** @param {HTMLFormElement} step */
  function show(step) {
    body.replaceChildren(step);
    // Never the Apply button: a repeated Enter must not confirm what nobody has read.
    /** @type {HTMLElement | null} */ (step.querySelector("input, select, footer button"))?.focus();
  }

  async function review() {
    const change = request();
    /** @type {{ preview: Preview, fingerprint: string }} */
    const { preview, fingerprint } = await post("/api/changes/preview", change);
    const apply = async (/** @type {string | null} */ confirmation) => {
      const body = { change: { ...change, ...preview.pinned }, fingerprint, confirmation };
      await post("/api/changes/apply", body).finally(refresh);
      if (dialog.open) onApplied?.();
      dialog.close();
      toast("Applied: ", text(preview.title));
    };
    const back = fields ? button("Back", () => show(editor)) : cancel();
    if (preview.rows.length > 0) return show(confirmationForm(preview, apply, back));
    const reason = notice("info", text(sentence(preview.title)));
    show(form(review, reason, [back, h("button", null, "Check again")]));
  }
}

/**
 * @param {Preview} preview
 * @param {(confirmation: string | null) => Promise<void>} apply
 * @param {Child} back
 */
function confirmationForm(preview, apply, back) {
  const { title, rows, warnings, confirmation, command } = preview;
  const isDestructive = confirmation !== null;
  const submit = h("button", { class: isDestructive ? "primary danger" : "primary" }, "Apply");
  const typed = textInput();
  // Invisible characters are typed as they are shown.
  const isConfirmed = () => typed.value.trim() === plain(confirmation ?? "").trim();
  typed.oninput = () => (submit.disabled = !isConfirmed());
  submit.disabled = !isConfirmed();
  // The table scrolls, so its visible rows may be only the first of many.
  const aside = rows.length > 1 && `${count(rows.length)} items`;
  const body = preview.diff
    ? h("div", { class: "card-body" }, diff(preview.diff))
    : table(DIFFERENCES, rows.slice(0, ROW_COUNT_MAX));
  const fields = [
    card({ title: plain(title), aside }, body),
    rows.length > ROW_COUNT_MAX && h("p", null, `And ${count(rows.length - ROW_COUNT_MAX)} more.`),
    warnings.length > 0 &&
      notice(
        isDestructive ? "warning" : "info",
        warnings.map((it) => h("p", null, text(it))),
      ),
    commandBox(command),
    isDestructive && field(["Type ", h("code", null, text(confirmation)), " to confirm"], typed),
  ];
  return form(() => apply(isConfirmed() ? confirmation : null), fields, [back, submit]);
}

/**
 * @param {string} subject
 * @param {string | null} content
 */
function value(subject, content) {
  if (!content) return content === null ? UNKNOWN : h("em", null, "empty");
  const readable = withUnit(subject, content);
  return [text(content), readable && h("small", { class: "note" }, readable)];
}
