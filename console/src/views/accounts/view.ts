import { defineView } from "../../views";

export default [
  defineView({
    path: "accounts",
    title: ["Users", "用户与权限"],
    icon: "users",
    section: "access",
    place: 10,
    needs: "all",
    namespaces: "none",
    load: () => import("./list"),
  }),
  defineView({
    path: "account",
    title: ["User", "用户"],
    parent: "accounts",
    needs: "all",
    namespaces: "none",
    load: () => import("./user"),
  }),
  defineView({
    path: "password",
    title: ["Your password", "修改密码"],
    icon: "key",
    section: "access",
    place: 20,
    needs: "password",
    namespaces: "none",
    load: () => import("./password"),
  }),
];
