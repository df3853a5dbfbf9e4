/** Dialogs that change users, roles and permissions. Each calls `onDone` after its change. */

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { ALL_NAMESPACES, DEFAULT_NAMESPACE } from "../../address";
import { api } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Dialog } from "../../components/dialog";
import { SelectField, TextField } from "../../components/fields";
import { session } from "../../session";
import { ACTIONS, type Kind, resourceOf } from "./permissions";
import { NewPasswordField, weaknessOf } from "./strength";
import { t } from "./texts";

interface FormProps {
  title: string;
  action: string;
  isComplete: boolean;
  onClose: () => void;
  onSubmit: () => Promise<void>;
  children: ComponentChildren;
}

function FormDialog({ title, action, isComplete, onClose, onSubmit, children }: FormProps) {
  const submit = <ActionButton text={action} kind="primary" isDisabled={!isComplete} onClick={onSubmit} />;
  return (
    <Dialog title={title} onClose={onClose} actions={submit}>
      {children}
    </Dialog>
  );
}

export function NewUser({ onClose, onDone }: { onClose: () => void; onDone: (name: string) => void }) {
  const [username, setUsername] = useState("");
  const [password, setPassword] = useState("");
  const create = async () => {
    await api.post("/nacos/v3/auth/user", { username, password });
    onDone(username);
  };
  return (
    <FormDialog
      title={t("newUser")}
      action={t("create")}
      isComplete={Boolean(username) && !weaknessOf(password, username)}
      onClose={onClose}
      onSubmit={create}
    >
      <TextField label={t("name")} value={username} onInput={setUsername} hasFocus />
      <NewPasswordField label={t("password")} username={username} value={password} onInput={setPassword} />
    </FormDialog>
  );
}

interface UserDialogProps {
  username: string;
  onClose: () => void;
  onDone: () => void;
}

export function NewPassword({ username, onClose, onDone }: UserDialogProps) {
  const [newPassword, setNewPassword] = useState("");
  const change = async () => {
    await api.put("/nacos/v3/auth/user", { username, newPassword });
    onDone();
  };
  return (
    <FormDialog
      title={t("passwordFor", { name: username })}
      action={t("changePassword")}
      isComplete={!weaknessOf(newPassword, username)}
      onClose={onClose}
      onSubmit={change}
    >
      <NewPasswordField
        label={t("newPassword")}
        username={username}
        help={t("passwordText")}
        value={newPassword}
        onInput={setNewPassword}
      />
    </FormDialog>
  );
}

export function GiveRole({ username, roles, onClose, onDone }: UserDialogProps & { roles: readonly string[] }) {
  const [role, setRole] = useState("");
  const give = async () => {
    await api.post("/nacos/v3/auth/role", { role, username });
    onDone();
  };
  return (
    <FormDialog title={t("giveRole")} action={t("giveRole")} isComplete={Boolean(role)} onClose={onClose} onSubmit={give}>
      <TextField label={t("role")} help={t("giveRoleHelp")} value={role} onInput={setRole} suggestions={roles} />
    </FormDialog>
  );
}

interface GrantProps extends UserDialogProps {
  role: string;
  /** The user does not have this role yet. */
  isNewRole: boolean;
  /** Other users with this role. */
  others: readonly string[];
}

export function Grant({ username, role, isNewRole, others, onClose, onDone }: GrantProps) {
  const [namespace, setNamespace] = useState<string>(DEFAULT_NAMESPACE);
  const [kind, setKind] = useState<Kind>("*");
  const [group, setGroup] = useState("");
  const [name, setName] = useState("");
  const [action, setAction] = useState("r");
  const grant = async () => {
    if (isNewRole) await api.post("/nacos/v3/auth/role", { role, username });
    await api.post("/nacos/v3/auth/permission", { role, resource: resourceOf(namespace, group, kind, name), action });
    onDone();
  };
  const namespaces = (session.value?.namespaces ?? []).map((each) => ({ value: each.namespace, text: each.name }));
  return (
    <FormDialog title={t("grantTitle", { role })} action={t("grant")} isComplete onClose={onClose} onSubmit={grant}>
      <div class="form">
        <SelectField
          label={t("action")}
          value={action}
          onInput={(value) => {
            setAction(value);
            if (value === "u") setKind("value");
            if (value === "o") {
              setKind("*");
              setGroup("");
            }
          }}
          help={action === "u" ? t("useHelp") : action === "o" ? t("overrideHelp") : undefined}
          options={Object.entries(ACTIONS).map(([value, text]) => ({ value, text: t(text) }))}
        />
        <SelectField
          label={t("what")}
          value={kind}
          onInput={(value) => setKind(value as Kind)}
          isDisabled={action === "u" || action === "o"}
          options={[
            { value: "*", text: t("all") },
            { value: "config", text: t("allConfigs") },
            { value: "naming", text: t("allServices") },
            { value: "value", text: t("allValues") },
          ]}
        />
        <SelectField
          label={t("namespace")}
          value={namespace}
          onInput={setNamespace}
          options={[...namespaces, { value: ALL_NAMESPACES, text: t("allNamespaces") }]}
        />
        {kind !== "value" && action !== "o" && (
          <TextField label={t("group")} help={t("groupHelp")} value={group} onInput={setGroup} isCode />
        )}
        {kind !== "*" && <TextField label={t("name")} help={t("nameHelp")} value={name} onInput={setName} isCode />}
      </div>
      {others.length > 0 && <p class="notice">{t("grantShared", { users: others.join(", ") })}</p>}
    </FormDialog>
  );
}
