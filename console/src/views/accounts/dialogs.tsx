/** Dialogs that change users, roles and permissions. Each calls `onDone` after its change. */

import { useState } from "preact/hooks";
import { ALL_NAMESPACES, DEFAULT_NAMESPACE } from "../../address";
import { write } from "../../api/writes";
import { SelectField, TextField } from "../../components/fields";
import { session } from "../../session";
import { WriteDialog } from "../publish/dialog";
import { ACTIONS, ADMIN, type Kind, PERMISSION, ROLE, type Role, resourceOf, rightsOf, USER, type User } from "./permissions";
import { NewPasswordField, weaknessOf } from "./strength";
import { t } from "./texts";

interface Props {
  onClose: () => void;
  onDone: (name: string) => unknown;
}

/** The dialog for a new user, or for the password of `user`. */
export function Password({ user, onClose, onDone }: Props & { user?: string }) {
  const [username, setUsername] = useState(user ?? "");
  const [password, setPassword] = useState("");
  const chosen = user ? write.put(USER, { username, newPassword: password }) : write.post(USER, { username, password });
  return (
    <WriteDialog
      title={user ? t("passwordFor", { name: user }) : t("newUser")}
      action={t(user ? "changePassword" : "create")}
      write={username && !weaknessOf(password, username) ? chosen : undefined}
      onClose={onClose}
      onDone={() => onDone(username)}
    >
      {user ? <p>{t("passwordText")}</p> : <TextField label={t("name")} value={username} onInput={setUsername} hasFocus />}
      <NewPasswordField label={t(user ? "newPassword" : "password")} username={username} value={password} onInput={setPassword} />
    </WriteDialog>
  );
}

/** Offers the roles that exist, and says what the chosen one allows. `none` names the empty choice. */
export function RoleField({ roles, none, value, onInput }: { roles: readonly Role[]; none: string; value: string; onInput: (role: string) => void }) {
  const chosen = roles.find((each) => each.role === value);
  const options = [{ value: "", text: none }, ...roles.map(({ role }) => ({ value: role, text: role }))];
  return (
    <>
      <SelectField label={t("role")} help={chosen && (rightsOf(chosen) || t("roleEmpty"))} options={options} value={value} onInput={onInput} />
      {value === ADMIN && <p class="notice bad">{t("administratorText")}</p>}
    </>
  );
}

export function GiveRole({ user, roles, reload, onClose, onDone }: Props & { user: User; roles: readonly Role[]; reload: () => void }) {
  const [role, setRole] = useState("");
  return (
    <WriteDialog
      title={t("giveRole")}
      action={t("giveRole")}
      write={role ? write.post(ROLE, { role, username: user.username }) : undefined}
      isRisky={role === ADMIN}
      onOutdated={reload}
      onClose={onClose}
      onDone={() => onDone(role)}
    >
      <RoleField roles={roles.filter((each) => !user.roles.includes(each.role))} none="–" value={role} onInput={setRole} />
    </WriteDialog>
  );
}

/** Return the names of all who have a role. */
export function holdersOf({ users, tokens, groups }: Role): string[] {
  return [...users, ...tokens.map((name) => t("tokenNamed", { name })), ...groups.map((name) => t("groupNamed", { name }))];
}

/** Grants a permission to a role. Without one it creates a role, whose name is `newName` at first. */
export function Grant({ of, newName = "", reload, onClose, onDone }: Props & { of?: Role; newName?: string; reload: () => void }) {
  const [role, setRole] = useState(of?.role ?? newName);
  const [namespace, setNamespace] = useState<string>(DEFAULT_NAMESPACE);
  const [kind, setKind] = useState<Kind>("*");
  const [group, setGroup] = useState("");
  const [name, setName] = useState("");
  const [action, setAction] = useState("r");
  const grant = write.post(PERMISSION, { role, resource: resourceOf(namespace, group, kind, name), action, createRole: !of });
  const namespaces = (session.value?.namespaces ?? []).map((each) => ({ value: each.namespace, text: each.name }));
  return (
    <WriteDialog
      title={of ? t("grantTitle", { role }) : t("newRole")}
      action={t("grant")}
      write={role ? grant : undefined}
      onOutdated={reload}
      onClose={onClose}
      onDone={() => onDone(role)}
    >
      <div class="form">
        {!of && <TextField label={t("role")} value={role} onInput={setRole} isCode />}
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
      {of && holdersOf(of).length > 1 && <p class="notice">{t("grantShared", { users: holdersOf(of).join(", ") })}</p>}
    </WriteDialog>
  );
}
