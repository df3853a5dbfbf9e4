import { defineView } from "../../views";

const shared = { needs: "all", namespaces: "none" } as const;

export default [
  defineView({ ...shared, path: "accounts", title: ["Users", "用户与权限"], icon: "users", section: "access", place: 10, load: () => import("./list") }),
  defineView({ ...shared, path: "roles", title: ["Roles", "角色"], icon: "lock", section: "access", place: 12, load: () => import("./roles") }),
  defineView({ ...shared, path: "account", title: ["User", "用户"], parent: "accounts", load: () => import("./user") }),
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
