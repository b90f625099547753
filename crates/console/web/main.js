// The entry point: signs in, then shows the shell and the view of the address.

import { failure } from "./components/layout.js";
import { shell } from "./components/shell.js";
import { signIn } from "./components/sign-in.js";
import { startRouter } from "./lib/router.js";
import { startUpdates } from "./lib/updates.js";
import { routes } from "./routes.js";

// Opening the address of a restarted console in the same tab changes only the fragment.
addEventListener("hashchange", () => location.hash.startsWith("#token=") && location.reload());

try {
  await signIn();
  const { element, outlet, markSection } = shell();
  document.body.replaceChildren(element);
  startUpdates();
  startRouter(routes, outlet, markSection);
} catch (error) {
  document.querySelector("main")?.replaceChildren(failure(error));
}
