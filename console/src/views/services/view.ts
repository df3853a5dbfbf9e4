import { defineView } from "../../views";

export default [
  defineView({
    path: "services",
    title: ["Services", "服务列表"],
    icon: "service",
    section: "services",
    place: 10,
    needs: "naming",
    namespaces: "one",
    load: () => import("./list"),
  }),
  defineView({
    path: "service",
    title: ["Service", "服务"],
    parent: "services",
    needs: "naming",
    namespaces: "one",
    load: () => import("./service"),
  }),
];
