/** The rules of gray releases: which clients get them. */

import { api, type Data } from "../../api/client";
import { type ConfigKey, type ConfigVersion, keyOf, type Secrets, secretsQuery } from "../../api/configs";
import { checked, oneOf } from "../../api/shapes";
import { t } from "./texts";

export type Release = Data<"/nacos/v3/console/cs/config/gray/all">[number];
export type GrayVersion = Data<"/nacos/v3/console/cs/config/gray/versions">[number] & { version: ConfigVersion };
const KINDS = ["percent", "beta", "tag", "label", "tagv2", "tagv2-multi"] as const;
export type Kind = (typeof KINDS)[number];

/** The name of the releases that rollouts make. */
export const ROLLOUT = "rollout";

export interface Rule {
  kind: Kind;
  text: string;
}

/** Return the releases of a configuration with their contents. */
export async function loadReleases(key: ConfigKey, secrets: Secrets, signal?: AbortSignal): Promise<GrayVersion[]> {
  const found = await api.get("/nacos/v3/console/cs/config/gray/versions", { ...keyOf(key), ...secretsQuery(secrets) }, signal);
  return found.map((each) => ({ ...each, version: { ...each.version, source: { key, name: `gray:${each.release.grayName}` } } }));
}

/** Return the version of a release with the attributes of the formal one. Only its switch for values is its own. */
export function withFormalAttributes(version: ConfigVersion, formal: ConfigVersion | null): ConfigVersion {
  return { ...version, attributes: { ...formal?.attributes, values: version.attributes.values ?? "" } };
}

export function ruleOf(release: Release): Rule {
  return { kind: checked(oneOf(KINDS), release.kind), text: release.rule };
}

/** Return whether a rollout has made a release, which only that rollout should change. */
export function isStep(release: Release): boolean {
  return release.kind === "step" || typeof release.stepPercent === "number";
}

/** Describe the clients of a release. */
export function describeRelease(release: Release): string {
  return isStep(release) ? t("stepOf", { share: release.stepPercent ?? Number.parseFloat(release.rule) }) : describe(ruleOf(release));
}

/** Return the parameter of requests that carries the rule. */
export function parameterOf({ kind, text }: Rule): Record<string, string> {
  if (kind === "tagv2" || kind === "tagv2-multi") {
    return { grayRuleExp: text, grayVersion: kind === "tagv2" ? "1.0.0" : "1.1.0" };
  }
  const names = { percent: "grayPercent", beta: "betaIps", tag: "tag", label: "grayLabels" };
  return { [names[kind]]: text };
}

/** Return the name that the node gives to releases of this rule; undefined if the user chooses it. */
export function fixedName({ kind, text }: Rule): string | undefined {
  return kind === "beta" ? "beta" : kind === "tag" ? `tag_${text}` : undefined;
}

/** Describe the clients of a rule. */
export function describe({ kind, text }: Rule): string {
  switch (kind) {
    case "percent":
      return t("percentOf", { share: text });
    case "beta":
      return t("addressesOf", { addresses: text.replaceAll(/\s*,\s*/g, ", ") });
    case "tag":
      return t("tagOf", { tag: text });
    case "label":
    case "tagv2":
    case "tagv2-multi":
      return t("labelsOf", { labels: text });
  }
}
