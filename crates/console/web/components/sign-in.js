// The sign-in: the token of the printed address and, on a SASL cluster, a user name and password.

import { post } from "../lib/api.js";
import { BASE } from "../lib/base.js";
import { h, patch } from "../lib/dom.js";
import { loadSession, session } from "../lib/session.js";
import { field } from "./dialog.js";
import { failure } from "./layout.js";
import { brand } from "./shell.js";

/** Tabs share the cookie, so one sign-in serves all that are waiting. */
const signIns = new BroadcastChannel(`sign-in${BASE}`);

/** Resolves when there is a session. */
export async function signIn() {
  const token = new URLSearchParams(location.hash.slice(1)).get("token");
  // An address that is copied or bookmarked later must not contain the token.
  if (token) history.replaceState(null, "", location.pathname + location.search);
  await loadSession();
  if (session.isSignedIn) return;
  if (token && !session.needsCredentials) await open({ token }).catch((error) => ask(null, error));
  else await ask(token);
}

/** @param {{ token: string, credentials?: { user: string, password: string } }} body */
async function open(body) {
  await post("/api/session", body);
  await loadSession();
  if (!session.isSignedIn) throw new Error("the browser rejects the console's cookie");
  signIns.onmessage = null;
  signIns.postMessage(null);
}

/**
 * @param {string | null} token
 * @param {unknown} [error] That of the previous attempt.
 * @returns {Promise<void>}
 */
function ask(token, error) {
  const tokenInput = h("input", { type: "password", required: true, autocomplete: "off" });
  const user = h("input", { required: true, autocomplete: "username", autocapitalize: "off" });
  const password = h("input", {
    type: "password",
    required: true,
    autocomplete: "current-password",
  });
  const message = h("div", null, error !== undefined && failure(error));
  const button = h("button", { class: "primary" }, "Sign in");
  const advice = session.needsCredentials
    ? "Use your Kafka credentials. Your ACLs decide what you can see and change."
    : "Open the address that the console printed at its latest start, or paste it here.";
  const form = h(
    "form",
    { class: "card stack" },
    h("h1", null, "Sign in"),
    h("p", { class: "muted" }, advice),
    message,
    session.needsCredentials && [
      field(session.usesOAuth ? "Client id" : "User name", user),
      field(session.usesOAuth ? "Client secret" : "Password", password),
    ],
    !token && field("Access token", tokenInput, "The printed address, or the token at its end."),
    button,
  );
  document.body.replaceChildren(h("main", { class: "sign-in" }, brand(), form));
  form.querySelector("input")?.focus();
  signIns.onmessage = () => location.reload();
  return new Promise((resolve) => {
    form.onsubmit = async (event) => {
      event.preventDefault();
      const credentials = { user: user.value, password: password.value };
      button.disabled = true;
      await open({
        token: token ?? tokenInput.value.trim().replace(/^.*#token=/, ""),
        credentials: session.needsCredentials ? credentials : undefined,
      }).then(resolve, (error) => patch(message, failure(error)));
      button.disabled = false;
    };
  });
}
