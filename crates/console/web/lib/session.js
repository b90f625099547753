// The facts of this session. They only hide controls: the server enforces the permissions.

import { get } from "./api.js";

export const session = {
  isSignedIn: false,
  needsCredentials: false,
  usesOAuth: false,
  /** @type {string | null} */
  user: null,
  bootstrapServers: "",
  /** The options that connect a tool to the cluster. */
  connectionOptions: "",
  canChange: false,
  canReadRecords: false,
  hasConnect: false,
  hasSchemas: false,
};

export async function loadSession() {
  Object.assign(session, await get("/api/session"));
}
