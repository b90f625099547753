// The command line that is equivalent to a view, or that a finding suggests.

import { h, plain, text } from "../lib/dom.js";
import { icon, iconButton } from "./icon.js";
import { toast } from "./toast.js";

/** @param {string} command Quoted for a shell by the server. */
export function commandBox(command) {
  // A pasted control character would act on the terminal, whatever quotes surround it.
  const pasteable = command.split("\n").map(plain).join("\n");
  // A line must not break at the hyphens of an option.
  const parts = command
    .split(/(?<= )(--[a-z-]{1,30})/)
    .map((part, index) =>
      index % 2 ? h("span", { class: "option" }, part) : text(part, { multiline: true }),
    );
  return h(
    "div",
    { class: "command", key: "command" },
    icon("terminal"),
    h("code", null, parts),
    copyButton("Copy the command", pasteable),
  );
}

/**
 * @param {string} label
 * @param {string} value
 */
export function copyButton(label, value) {
  const onclick = () =>
    navigator.clipboard.writeText(value).then(
      () => toast("Copied"),
      () => toast("The browser does not allow copying"),
    );
  return iconButton("copy", label, { onclick });
}
