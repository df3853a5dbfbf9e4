import { defineView } from "../../views";

export default [
  defineView({
    path: "clients",
    title: ["Clients", "客户端"],
    icon: "monitor",
    section: "services",
    place: 30,
    needs: "all",
    namespaces: "none",
    load: () => import("./list"),
  }),
  defineView({
    path: "client",
    title: ["Client", "客户端详情"],
    parent: "clients",
    needs: "all",
    namespaces: "none",
    load: () => import("./client"),
  }),
];
