/** One user: roles and password. */

import { useState } from "preact/hooks";
import { href, open, queryValue } from "../../address";
import { wordReason } from "../../api/reasons";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Empty, Show } from "../../components/data";
import { toast } from "../../components/dialog";
import { fullTime } from "../../components/time";
import { isAdministrator } from "../../session";
import { confirmWrite, writeAtOnce } from "../publish/dialog";
import { GiveRole, Grant, Password } from "./dialogs";
import { ADMIN, newRoleFor, ROLE, type Role, USER, type User, useAccounts } from "./permissions";
import { RoleCard } from "./roles";
import { t } from "./texts";

export default function UserView() {
  const name = queryValue("user");
  const accounts = useAccounts();
  return (
    <div class="view account" tabIndex={0}>
      <Show of={accounts}>
        {({ users, roles }) => {
          const user = users.find((each) => each.username === name);
          return user ? <Details key={name} user={user} users={users} roles={roles} reload={accounts.reload} /> : <Empty title={t("missing", { name })} />;
        }}
      </Show>
    </div>
  );
}

function Details({ user, users, roles, reload }: { user: User; users: readonly User[]; roles: readonly Role[]; reload: () => void }) {
  const { username, isDisabled, oldPasswordUntil } = user;
  const name = { name: username };
  const isLast = users.every((each) => (each.isAdministrator && !each.isDisabled) === (each === user));
  const [dialog, setDialog] = useState<"password" | "role" | "grant">();
  const close = () => {
    setDialog(undefined);
    reload();
  };
  const give = (role: string) => writeAtOnce({ title: t("giveRole"), write: write.post(ROLE, { role, username }) }).then(close);
  const switchLogin = async () => {
    const disable = write.post(`${USER}/disable`, { username });
    if (isDisabled) await writeAtOnce({ title: t("enable"), write: write.post(`${USER}/enable`, { username }) });
    else await confirmWrite({ title: t("disableTitle", name), children: t("disableText"), action: t("disable"), write: disable, isDangerous: true });
    reload();
  };
  const remove = async () => {
    const question = { title: t("removeUserTitle", name), children: t("removeUserText"), action: t("removeUser"), isDangerous: true };
    if (!(await confirmWrite({ ...question, write: write.delete(USER, { username }) }))) return;
    toast(t("removed", name));
    open("accounts");
  };
  return (
    <>
      <header>
        <h1>{username}</h1>
        {user.isAdministrator && <span class="tag">{t("administrator")}</span>}
        {isDisabled && <span class="tag bad">{t("disabled")}</span>}
        <span class="space" />
        {isAdministrator() && (
          <>
            <ActionButton text={t("changePassword")} icon="key" onClick={() => setDialog("password")} />
            <ActionButton text={t(isDisabled ? "enable" : "disable")} isDisabled={isLast} onClick={switchLogin} />
            {!user.isAdministrator && <ActionButton text={t("removeUser")} icon="trash" kind="danger" onClick={remove} />}
          </>
        )}
      </header>
      {isLast && isAdministrator() && (
        <p class="notice">
          {wordReason({ code: "last-administrator", ...name })} <a href={href("accounts")}>{t("users")}</a>
        </p>
      )}
      {oldPasswordUntil && <p class="notice">{t("oldPasswordHolds", { time: fullTime(oldPasswordUntil) })}</p>}
      {roles.map((each) => user.roles.includes(each.role) && <RoleCard key={each.role} of={each} user={username} isKept={isLast && each.role === ADMIN} reload={reload} />)}
      {!user.roles.length && <p>{t("nothingText", name)}</p>}
      {isAdministrator() && !user.isAdministrator && (
        <div class="choices">
          {!user.roles.length && <ActionButton text={t("grant")} kind="primary" onClick={() => setDialog("grant")} />}
          <ActionButton text={t("giveRole")} icon="add" onClick={() => setDialog("role")} />
        </div>
      )}
      {dialog === "password" && <Password user={username} onClose={close} onDone={() => (toast(t("passwordChanged", name)), close())} />}
      {dialog === "role" && <GiveRole user={user} roles={roles} reload={reload} onClose={close} onDone={close} />}
      {dialog === "grant" && <Grant newName={newRoleFor(username, roles)} reload={reload} onClose={close} onDone={give} />}
    </>
  );
}
