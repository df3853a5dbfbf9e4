/** Permissions in words, and the resources that stand for them: `namespace:group:type/name`. */

import { DEFAULT_NAMESPACE } from "../../address";
import { api, type Data } from "../../api/client";
import { useData } from "../../components/data";
import { namespaceName } from "../../session";
import { t } from "./texts";

export type Accounts = Data<"/nacos/v3/console/accounts">;
export type User = Accounts["users"][number];
export type Role = Accounts["roles"][number];
export type Permission = Role["permissions"][number];
export type Kind = "*" | "config" | "naming" | "value";

export const ADMIN = "ROLE_ADMIN";
export const READ_ALL = "ROLE_READ_ALL";
export const ROLE = "/nacos/v3/auth/role";
export const USER = "/nacos/v3/auth/user";
export const PERMISSION = "/nacos/v3/auth/permission";
export const ACTIONS = { r: "read", w: "write", rw: "readWrite", v: "view", u: "use", o: "override" } as const;

/** Return a permission such as "read all configurations in dev". */
export function describe({ resource, action }: Permission): string {
  const [namespace = "", group = "*", what = "*", ...more] = resource.split(":");
  const [given = "*", name = "*"] = what.split("/");
  const kind = given === "*" ? (COVERED[action] ?? given) : given;
  const doing = action in ACTIONS ? t(ACTIONS[action as keyof typeof ACTIONS]) : action;
  if (more.length || !(kind in WHOLE)) return `${doing} ${resource}`;
  const place = namespace === "*" ? t("allNamespaces") : namespaceName(namespace || DEFAULT_NAMESPACE);
  if (action === "o") return t("overrideIn", { where: place });
  return t("permission", {
    action: doing,
    what: name === "*" ? t(WHOLE[kind as keyof typeof WHOLE]) : t(NAMED[kind] ?? "services", { name }),
    where: group === "*" || !group ? place : t("place", { namespace: place, group }),
  });
}

const WHOLE = { "*": "all", config: "allConfigs", naming: "allServices", value: "allValues", viewed: "allViewed" } as const;
const NAMED: Record<string, "configs" | "values"> = { config: "configs", value: "values" };
/** Actions that have no effect on some kinds, with the kinds that remain. */
const COVERED: Record<string, keyof typeof WHOLE> = { v: "viewed", u: "value" };

/** Return several permissions as one sentence. */
export function summarize(permissions: readonly Permission[], readsAll = false): string {
  const text = [...(readsAll ? [t("readsAll")] : []), ...permissions.map(describe)].join("; ");
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** Return the resource for the values of a form. Empty ones stand for all. Named values have no group. */
export function resourceOf(namespace: string, group: string, kind: Kind, name: string): string {
  const what = kind === "*" ? "*" : `${kind}/${name.trim() || "*"}`;
  return `${namespace === DEFAULT_NAMESPACE ? "" : namespace}:${(kind !== "value" && group.trim()) || "*"}:${what}`;
}

/** Return what a role allows, in words. */
export function rightsOf({ role, permissions }: Role): string {
  return role === ADMIN ? t("everything") : summarize(permissions, role === READ_ALL && !permissions.length);
}

/** Return what all roles of a user allow. */
export function rightsOfUser(user: User, roles: readonly Role[]): string {
  const permissions = roles.filter((each) => user.roles.includes(each.role)).flatMap((each) => each.permissions);
  return user.isAdministrator ? t("everything") : summarize(permissions, user.readsAll);
}

/** Return a name for the own role of a user. No role has it yet, so the user gets nobody else's rights. */
export function newRoleFor(username: string, roles: readonly Role[]): string {
  let name = username;
  for (let number = 2; roles.some((each) => each.role === name); number++) name = `${username.slice(0, 58)}-${number}`;
  return name;
}

export function useAccounts() {
  return useData((signal) => api.get("/nacos/v3/console/accounts", {}, signal), [], { refreshSeconds: 10 });
}
