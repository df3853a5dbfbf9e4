/** The difference of two versions of a configuration: attributes and content. */

import { Fragment } from "preact";
import { attributesOf, changedAttributes, type ConfigVersion } from "../../api/configs";
import { Difference } from "../../components/editor";
import { HiddenDifference } from "./secrets";
import { t } from "./texts";
import { typeName } from "./types";

const ATTRIBUTES = {
  type: "type",
  desc: "description",
  configTags: "tags",
  appName: "application",
  use: "use",
  effect: "effect",
  schema: "schema",
  values: "fillIn",
} as const;

/** Return the title of an attribute by the name of its parameter. */
export function attributeName(name: string): string {
  return name in ATTRIBUTES ? t(ATTRIBUTES[name as keyof typeof ATTRIBUTES]) : name;
}

export function attributeText(name: string, value: string): string {
  if (name === "values") return value ? t("yes") : t("no");
  return name === "type" ? typeName(value) : value;
}

/** Return the language in which a content is shown and checked. An encrypted one has none, and masks are not valid. */
export function languageOf(version: ConfigVersion | null): string {
  return !version || version.encryptedDataKey || version.isHidden ? "text" : version.type;
}

interface ComparisonProps {
  labels: readonly [before: string, after: string];
  /** Null: the configuration does not exist. */
  before: ConfigVersion | null;
  after: ConfigVersion | null;
  /** With it, the new content can be edited. */
  onChange?: ((content: string) => void) | undefined;
}

export function Comparison({ labels, before, after, onChange }: ComparisonProps) {
  const old = before ? attributesOf(before) : {};
  const changed = after ? Object.entries(changedAttributes(before, after)) : [];
  if (before && after && Boolean(before.encryptedDataKey) !== Boolean(after.encryptedDataKey)) {
    old[t("encrypted")] = before.encryptedDataKey ? t("yes") : t("no");
    changed.push([t("encrypted"), after.encryptedDataKey ? t("yes") : t("no")]);
  }
  const texts = changed.map(([name, value]) => [name, attributeText(name, old[name] ?? ""), attributeText(name, value)] as const);
  const names = [before ? labels[0] : t("absent"), after ? labels[1] : t("absent")] as const;
  return (
    <>
      {changed.length > 0 && (
        <dl class="details changed-attributes">
          {texts.map(([name, oldText, newText]) => (
            <Fragment key={name}>
              <dt>{attributeName(name)}</dt>
              <dd>
                {before && (
                  <>
                    {oldText ? <del>{oldText}</del> : <span class="muted">{t("empty")}</span>}
                    {" → "}
                  </>
                )}
                {newText ? <ins>{newText}</ins> : <span class="tag bad">{t("attributeRemoved")}</span>}
              </dd>
            </Fragment>
          ))}
        </dl>
      )}
      {before?.isHidden || after?.isHidden ? (
        <HiddenDifference labels={names} before={before} after={after} />
      ) : before?.content === after?.content ? (
        <p class="muted">{t("sameContent")}</p>
      ) : (
        <Difference
          labels={names}
          before={before?.content ?? ""}
          after={after?.content ?? ""}
          type={languageOf(after ?? before)}
          {...(onChange && { onChange })}
        />
      )}
    </>
  );
}
