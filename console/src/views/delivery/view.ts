import { defineView } from "../../views";

export default [
  defineView({
    path: "delivery",
    title: ["Delivery", "推送状态"],
    icon: "check",
    section: "configs",
    place: 20,
    needs: "config",
    namespaces: "one or all",
    load: () => import("./list"),
  }),
  defineView({
    path: "receivers",
    title: ["Receivers", "接收的客户端"],
    parent: "delivery",
    needs: "config",
    namespaces: "one",
    load: () => import("./receivers"),
  }),
];
