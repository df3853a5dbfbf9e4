/** One value: its text, the configurations that use it, and its earlier versions. */

import { useState } from "preact/hooks";
import { href, namespace, open, queryValue } from "../../address";
import { api } from "../../api/client";
import { ActionButton, CopyButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { referenceTo } from "../../components/references";
import { Time } from "../../components/time";
import { may, namespaceName } from "../../session";
import { ChangeValue, RemoveValue, RestoreValue, ShareValue } from "./dialogs";
import { Excerpt } from "./excerpt";
import { t } from "./texts";
import { Users } from "./users";
import { type Details, hasMask, MASK, pathOf, VALUE, type Value } from "./values";

export default function ValuePage() {
  const path = queryValue("name");
  return <OneValue key={`${namespace()}\n${path}`} path={path} />; // a new component, so that no revealed text stays
}

/** `path` is the name in references: it starts with the namespace if another one shares the value. */
function OneValue({ path }: { path: string }) {
  const [name = "", namespaceId = namespace()] = path.split("/").reverse();
  const found = useData((signal) => api.get(VALUE, { namespaceId, name }, signal), [], { refreshSeconds: 10 });
  return (
    <div class="view value">
      <Show of={found}>{(details) => <Shown details={details} reload={found.reload} />}</Show>
    </div>
  );
}

function Shown({ details, reload }: { details: Details; reload: () => void }) {
  const { value, history } = details;
  const [dialog, setDialog] = useState<"change" | "share" | "remove" | Details["history"][number]>();
  const mayWrite = may("w", "value", value.namespaceId);
  const reference = referenceTo(pathOf(value, namespace()));
  const close = () => {
    setDialog(undefined);
    reload();
  };
  const dialogProps = { details, onClose: close, onDone: close, onOutdated: reload };
  return (
    <>
      <header>
        <h1>
          <a href={href("values")}>{t("title")}</a> / {value.name}
        </h1>
        {value.isSecret && <span class="tag">{t("secret")}</span>}
        {value.namespaceId !== namespace() && <span class="tag">{t("sharedBy", { name: namespaceName(value.namespaceId) })}</span>}
        <span class="space" />
        {mayWrite && (
          <div class="value-line">
            <ActionButton text={t("remove")} icon="trash" onClick={() => setDialog("remove")} />
            <ActionButton text={t("share")} icon="namespace" onClick={() => setDialog("share")} />
            <ActionButton text={t("change")} icon="edit" kind="primary" onClick={() => setDialog("change")} />
          </div>
        )}
      </header>
      <dl class="details">
        <dt>{t("text")}</dt>
        <dd>
          <Text key={value.revision} value={value} />
        </dd>
        <dt>{t("reference")}</dt>
        <dd class="value-line">
          <code>{reference}</code>
          <CopyButton text={reference} />
        </dd>
        <dt>{t("sharedWith")}</dt>
        <dd>{value.sharedWith.map(namespaceName).join(", ") || t("notShared")}</dd>
        <dt>{t("changed")}</dt>
        <dd>
          <Origin of={value} />
        </dd>
      </dl>
      <section>
        <h2>{t("usedByCount", { count: value.configsCount })}</h2>
        {value.usersCount > 0 && <Users details={details} hasLinks />}
      </section>
      {history.length > 0 && (
        <section>
          <h2>{t("earlier")}</h2>
          <ul class="value-list" aria-label={t("earlier")} tabIndex={0}>
            {history.map((each) => (
              <li key={each.revision}>
                {each.isRemoval ? <span class="tag bad">{t("removal")}</span> : <Excerpt text={each.value ?? MASK} />}
                <span class="muted space">
                  <Origin of={each} />
                </span>
                {mayWrite && !each.isRemoval && <ActionButton text={t("restore")} icon="history" onClick={() => setDialog(each)} />}
              </li>
            ))}
          </ul>
        </section>
      )}
      {dialog === "change" && <ChangeValue {...dialogProps} />}
      {dialog === "share" && <ShareValue {...dialogProps} />}
      {dialog === "remove" && <RemoveValue {...dialogProps} onDone={() => open("values")} />}
      {typeof dialog === "object" && <RestoreValue {...dialogProps} version={dialog} />}
    </>
  );
}

function Origin({ of }: { of: Pick<Value, "time" | "user" | "message"> }) {
  return (
    <>
      <Time ms={of.time} />
      {[of.user, of.message].map((each) => each && ` · ${each}`)}
    </>
  );
}

function Text({ value: { namespaceId, name, value, isSecret, isHidden, mayUse } }: { value: Value }) {
  const [revealed, setRevealed] = useState<string>();
  const text = revealed ?? value;
  const reveal = async () => setRevealed(await api.search(`${VALUE}/reveal`, { namespaceId, name }));
  const mayReveal = (isSecret || isHidden) && mayUse && may("r", "value", namespaceId);
  return (
    <div class="value-line">
      {text === "" ? <span class="muted">{t("empty")}</span> : <pre class="value-text" tabIndex={0}>{text ?? MASK}</pre>}
      {text && (isSecret || !hasMask(text)) && <CopyButton text={text} />}
      {isSecret && !mayReveal && <span class="muted">{t("mayNotReveal")}</span>}
      {mayReveal && revealed !== undefined && <ActionButton text={t("hide")} onClick={() => setRevealed(undefined)} />}
      {mayReveal && revealed === undefined && (
        <>
          <ActionButton text={t("reveal")} icon="key" onClick={reveal} />
          <span class="muted">{t("audited")}</span>
        </>
      )}
    </div>
  );
}
