/** Dialogs that change a value. If someone else has changed it since they opened, they show that first. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { applying } from "../../api/configs";
import { write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { Checkbox, TextField } from "../../components/fields";
import { referenceTo } from "../../components/references";
import { fullTime } from "../../components/time";
import { namespaceName, session } from "../../session";
import { PublishDialog } from "../publish/dialog";
import { t } from "./texts";
import { Users } from "./users";
import { isTooLong, ValueField } from "./value_field";
import { type Details, hasMask, MASK, VALUE, type Value, type ValueKey } from "./values";

const NAME = /^\w[\w.-]{0,127}$/;

interface Ends {
  onClose: () => void;
  onDone: () => void;
  /** Load the value again. */
  onOutdated?: () => void;
}

interface SaveProps extends Ends {
  title: string;
  action: string;
  value: ValueKey & { revision: number } & Partial<Pick<Value, "user" | "value">>;
  change: { value?: string; secret?: boolean; sharedWith?: string; restore?: number };
  /** The templates that the change fills in again. */
  users?: Details["users"];
  isComplete: boolean;
  children: ComponentChildren;
}

function SaveDialog({ title, action, value, change, users = [], isComplete, onDone, children, ...ends }: SaveProps) {
  const { namespaceId, name, revision } = value;
  const [opened] = useState(revision); // the page behind the dialog is updated
  const { value: text, secret = false } = change;
  // An unchanged value may meet a rollout that will replace it.
  const isValid = revision ? !isTooLong(text ?? "") : isComplete;
  const { inSteps } = applying({ values: [{ namespaceId, name, revision, secret, ...(text !== undefined && { value: text }) }] });
  return (
    <PublishDialog
      title={title}
      namespace={[namespaceId, ...users.map((each) => each.namespaceId)]}
      write={isValid ? write.post(VALUE, { namespaceId, name, revision, ...change }) : undefined}
      inSteps={users.length > 0 && (text !== undefined || !isComplete) ? inSteps : undefined}
      action={action}
      isDisabled={!isComplete}
      isRisky={revision !== opened}
      onDone={({ applyId }) => (toast(t(applyId ? "saved" : "unchanged", { name })), onDone())}
      {...ends}
    >
      {revision !== opened && (
        <p class="notice" role="alert">
          {t("changedMeanwhile", { author: value.user || t("someone"), text: value.value ?? MASK })}
        </p>
      )}
      {children}
    </PublishDialog>
  );
}

/** The configurations that another text would change. */
function Touched({ details }: { details: Details }) {
  const count = details.value.configsCount;
  if (!count) return <p class="muted">{t("unused")}</p>;
  return (
    <div class="value-touched">
      <strong>{t("touches", { count })}</strong>
      <Users details={details} />
    </div>
  );
}

interface NewProps {
  namespaceId: string;
  suggestedName: string;
  /** Names of the existing values. */
  names: readonly string[];
  onClose: () => void;
  onDone: (name: string) => void;
}

export function NewValue({ namespaceId, suggestedName, names, onClose, onDone }: NewProps) {
  const [name, setName] = useState(suggestedName);
  const [text, setText] = useState("");
  const [isSecret, setIsSecret] = useState(true);
  const error = names.includes(name) ? t("exists") : name && !NAME.test(name) ? t("badName") : undefined;
  return (
    <SaveDialog
      title={t("newValue")}
      action={t("create")}
      value={{ namespaceId, name, revision: 0 }}
      change={{ value: text, secret: isSecret }}
      isComplete={Boolean(name) && !error && !isTooLong(text) && Boolean(text || !isSecret)}
      onClose={onClose}
      onDone={() => onDone(name)}
    >
      <TextField
        label={t("name")}
        value={name}
        onInput={setName}
        placeholder="db.password"
        help={t("nameHelp", { reference: referenceTo(name || "db.password") })}
        error={error}
        isCode
        isRequired
      />
      <Checkbox label={t("isSecret")} isChecked={isSecret} onChange={setIsSecret} />
      <ValueField label={t("text")} value={text} onInput={setText} isSecret={isSecret} />
    </SaveDialog>
  );
}

interface ValueDialogProps extends Ends {
  details: Details;
}

export function ChangeValue({ details, ...ends }: ValueDialogProps) {
  const { value } = details;
  const [first] = useState(value.value === null || hasMask(value.value) ? "" : value.value);
  const [text, setText] = useState(first);
  const [isSecret, setIsSecret] = useState(value.isSecret);
  const isChanged = text !== first;
  return (
    <SaveDialog
      title={t("changeNamed", { name: value.name })}
      action={t("change")}
      value={value}
      change={{ ...(isChanged && { value: text }), ...(isSecret && { secret: true }) }}
      users={details.users}
      isComplete={(isChanged || isSecret !== value.isSecret) && !isTooLong(text)}
      {...ends}
    >
      <ValueField label={t("newText")} value={text} onInput={setText} isSecret={isSecret} />
      {!value.isSecret && <Checkbox label={t("makeSecret")} isChecked={isSecret} onChange={setIsSecret} />}
      <Touched details={details} />
    </SaveDialog>
  );
}

export function RestoreValue({ details, version, ...ends }: ValueDialogProps & { version: Details["history"][number] }) {
  return (
    <SaveDialog
      title={t("restoreTitle", { name: details.value.name, time: fullTime(version.time) })}
      action={t("restore")}
      value={details.value}
      change={version.value === null || hasMask(version.value) ? { restore: version.revision } : { value: version.value }}
      users={details.users}
      isComplete
      {...ends}
    >
      {version.value !== null && <pre class="value-text" tabIndex={0}>{version.value || t("empty")}</pre>}
      <Touched details={details} />
    </SaveDialog>
  );
}

export function ShareValue({ details: { value }, ...ends }: ValueDialogProps) {
  const [chosen, setChosen] = useState<readonly string[]>(value.sharedWith);
  const known = (session.value?.namespaces ?? []).map((each) => each.namespace);
  const offered = [...new Set([...value.sharedWith, ...known])].filter((each) => each !== value.namespaceId);
  return (
    <SaveDialog
      title={t("shareNamed", { name: value.name })}
      action={t("save")}
      value={value}
      change={{ sharedWith: chosen.join() }}
      isComplete={chosen.toSorted().join() !== value.sharedWith.toSorted().join()}
      {...ends}
    >
      <p>{t("shareText", { reference: referenceTo(`${value.namespaceId}/${value.name}`) })}</p>
      {value.isSecret && <p class="notice">{t("shareSecret")}</p>}
      <div class="value-choices" role="group" aria-label={t("sharedWith")}>
        {offered.map((id) => (
          <Checkbox
            key={id}
            label={namespaceName(id) === id ? id : `${namespaceName(id)} (${id})`}
            isChecked={chosen.includes(id)}
            onChange={(isChecked) => setChosen(isChecked ? [...chosen, id] : chosen.filter((each) => each !== id))}
          />
        ))}
        {!offered.length && <p class="muted">{t("noOthers")}</p>}
      </div>
    </SaveDialog>
  );
}

export function RemoveValue({ details, onClose, onDone }: ValueDialogProps) {
  const { namespaceId, name, usersCount } = details.value;
  const [revision] = useState(details.value.revision);
  return (
    <PublishDialog
      title={t("removeTitle", { name })}
      namespace={namespaceId}
      write={write.delete(VALUE, { namespaceId, name, revision })}
      action={t("remove")}
      isDangerous
      onDone={() => (toast(t("removed", { name })), onDone())}
      onClose={onClose}
    >
      {usersCount ? <Users details={details} hasLinks /> : <p>{t("unused")}</p>}
    </PublishDialog>
  );
}
