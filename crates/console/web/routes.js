// The views by path, and the sections of the navigation.

/** @type {Record<string, import("./lib/router.js").Route>} */
export const routes = {
  "/": { section: "/", load: () => import("./views/overview.js") },
  "/node": { section: "/", load: () => import("./views/node.js") },
  "/topics": { section: "/topics", load: () => import("./views/topics.js") },
  "/topic": { section: "/topics", load: () => import("./views/topic.js") },
  "/topic/records": { section: "/topics", load: () => import("./views/topic-records.js") },
  "/topic/config": { section: "/topics", load: () => import("./views/topic-config.js") },
  "/topic/groups": { section: "/topics", load: () => import("./views/groups.js") },
  "/map": { section: "/map", load: () => import("./views/map.js") },
  "/map/balancer": { section: "/map", load: () => import("./views/balancer.js") },
  "/groups": { section: "/groups", load: () => import("./views/groups.js") },
  "/group": { section: "/groups", load: () => import("./views/group.js") },
  "/group/members": { section: "/groups", load: () => import("./views/group.js") },
  "/group/rebalances": { section: "/groups", load: () => import("./views/group.js") },
  "/transactions": { section: "/transactions", load: () => import("./views/transactions.js") },
  "/acls": { section: "/acls", load: () => import("./views/acls.js") },
  "/quotas": { section: "/quotas", load: () => import("./views/quotas.js") },
  "/connectors": { section: "/connectors", load: () => import("./views/connectors.js") },
  "/connector": { section: "/connectors", load: () => import("./views/connector.js") },
  "/schemas": { section: "/schemas", load: () => import("./views/schemas.js") },
  "/schema": { section: "/schemas", load: () => import("./views/schema.js") },
  "*": { section: "", load: () => import("./views/not-found.js") },
};

/** `key` follows `g` in the keyboard shortcut. */
export const sections = /** @type {const} */ ([
  { path: "/", label: "Overview", icon: "pulse", key: "o" },
  { path: "/map", label: "Replica map", icon: "grid", key: "m" },
  { path: "/topics", label: "Topics", icon: "layers", key: "t" },
  { path: "/groups", label: "Groups", icon: "group", key: "g" },
  { path: "/transactions", label: "Transactions", icon: "commit", key: "x" },
  { path: "/connectors", label: "Connectors", icon: "plug", key: "c" },
  { path: "/schemas", label: "Schemas", icon: "braces", key: "s" },
  { path: "/acls", label: "ACLs", icon: "lock", key: "a" },
  { path: "/quotas", label: "Quotas", icon: "gauge", key: "q" },
]);
