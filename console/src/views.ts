/** Views. A folder in `views/` with a file `view.ts` is a view: nothing else has to be changed to add one. */

import type { ComponentType } from "preact";
import type { IconName } from "./components/icons";
import { hasPassword, type Kind, may, readsAll } from "./session";
import type { Text } from "./texts";

export interface View {
  /** Address below /nacos/ui/: one word without a slash or a dot, such as `configs`. */
  path: string;
  title: Text;
  icon?: IconName;
  /** Group in the menu. Without one, the view is only opened by links. */
  section?: Section;
  /** Place within the group; lower ones first. */
  place?: number;
  /** The menu item that is marked while this view is open, if it has none of its own. */
  parent?: string;
  /**
   * Who can use it: readers of configurations, services or values in any namespace, administrators and users who may read
   * everything (`all`), or users with a password here. Default: everyone. Views for `all` hide their buttons for changes unless
   * `isAdministrator()`.
   */
  needs?: Kind | "all" | "password";
  /** Users who may only view configurations with hidden secrets can use it, too. */
  isForViewers?: boolean;
  /** Returns false if the node runs without the feature of this view. */
  isOffered?: () => boolean;
  /** Namespaces that the chooser in the header offers. `none` hides it. */
  namespaces: "one" | "one or all" | "none";
  /** It shows all namespaces unless the user has chosen one. */
  startsWithAll?: boolean;
  load: () => Promise<{ default: ComponentType }>;
}

/** Check a view while it is written. */
export function defineView(view: View): View {
  return view;
}

/** The first page. */
export const START = "overview";

/** The views of daily work. The menu has them first, and folds the groups with all others. */
export const DAILY = [START, "configs", "values", "changes", "services", "cluster"];

export const SECTIONS = {
  configs: ["Configuration", "配置管理"],
  services: ["Services", "服务管理"],
  cluster: ["Operation", "运维"],
  access: ["Access", "权限"],
} satisfies Record<string, Text>;
export type Section = keyof typeof SECTIONS;

export function isAllowed(view: View): boolean {
  if (view.isOffered?.() === false) return false;
  if (view.needs === "all") return readsAll();
  if (view.needs === "password") return hasPassword.value;
  return view.needs === undefined || may(view.isForViewers ? "v" : "r", view.needs, "*");
}
