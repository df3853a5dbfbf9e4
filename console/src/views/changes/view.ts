import { defineView } from "../../views";

const shared = { title: ["Changes", "变更记录"], needs: "config", isForViewers: true } as const;

export default [
  defineView({
    ...shared,
    path: "changes",
    icon: "history",
    section: "configs",
    place: 17,
    namespaces: "one or all",
    startsWithAll: true,
    load: () => import("./list"),
  }),
  defineView({ ...shared, path: "change", parent: "changes", namespaces: "none", load: () => import("./change") }),
  defineView({ ...shared, path: "cause", parent: "changes", namespaces: "one", load: () => import("./cause") }),
  ...["history", "applies", "apply", "rollouts"].map((path) =>
    defineView({ ...shared, path, parent: "changes", namespaces: "none", load: () => import("./moved") }),
  ),
];
