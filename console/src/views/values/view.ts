import { defineView } from "../../views";

const shared = { needs: "value", isForViewers: true, namespaces: "one" } as const;

export default [
  defineView({ ...shared, path: "values", title: ["Values", "变量"], icon: "key", section: "configs", place: 15, load: () => import("./list") }),
  defineView({ ...shared, path: "value", title: ["Value", "变量"], parent: "values", load: () => import("./value") }),
];
