/** One user: roles, their permissions, password. */

import { type ComponentChildren, Fragment } from "preact";
import { useState } from "preact/hooks";
import { open, queryValue } from "../../address";
import { api } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Empty, Show, useData } from "../../components/data";
import { confirm, toast, toastError } from "../../components/dialog";
import { IconButton } from "../../components/icon_button";
import { useAccountDetails } from "../../components/last_use";
import { isAdministrator } from "../../session";
import { GiveRole, Grant, NewPassword } from "./dialogs";
import { type Accounts, describe, newRoleFor, type Permission, type Role, summarize, type User } from "./permissions";
import { t } from "./texts";

export default function UserView() {
  const username = queryValue("user");
  const accounts = useData((signal) => api.get("/nacos/v3/console/accounts", {}, signal), []);
  return (
    <div class="view account" tabIndex={0}>
      <Show of={accounts}>
        {(found) => {
          const user = found.users.find((each) => each.username === username);
          if (!user) return <Empty title={t("missing", { name: username })} />;
          return <Details user={user} accounts={found} reload={accounts.reload} />;
        }}
      </Show>
    </div>
  );
}

interface DetailsProps {
  user: User;
  accounts: Accounts;
  reload: () => void;
}

function Details({ user, accounts, reload }: DetailsProps) {
  const { username } = user;
  const [dialog, setDialog] = useState<ComponentChildren>();
  const close = () => setDialog(undefined);
  const finish = (text?: string) => () => {
    close();
    if (text) toast(text);
    reload();
  };
  const othersWith = (role: string) =>
    accounts.users.filter((each) => each.roles.includes(role) && each !== user).map((each) => each.username);

  const grant = (role: string) =>
    setDialog(
      <Grant
        username={username}
        role={role}
        isNewRole={!user.roles.includes(role)}
        others={othersWith(role)}
        onClose={close}
        onDone={finish(t("granted"))}
      />,
    );
  const giveRole = () => {
    const roles = accounts.roles.map((each) => each.role).filter((each) => !user.roles.includes(each));
    setDialog(<GiveRole username={username} roles={roles} onClose={close} onDone={finish()} />);
  };
  const changePassword = () => {
    const done = finish(t("passwordChanged", { name: username }));
    setDialog(<NewPassword username={username} onClose={close} onDone={done} />);
  };
  const details = useAccountDetails();
  const isDisabled = details.data?.disabledUsers.includes(username);
  const switchLogin = async () => {
    const question = { title: t("disableTitle", { name: username }), text: t("disableText"), action: t("disable"), isDangerous: true };
    if (isDisabled) await api.post("/nacos/v3/auth/user/enable", { username });
    else if (await confirm(question)) await api.post("/nacos/v3/auth/user/disable", { username });
    details.reload();
  };
  const remove = async () => {
    const question = {
      title: t("removeUserTitle", { name: username }),
      text: t("removeUserText"),
      action: t("removeUser"),
      isDangerous: true,
    };
    if (!(await confirm(question))) return;
    await api.delete("/nacos/v3/auth/user", { username });
    toast(t("removed", { name: username }));
    open("accounts");
  };

  return (
    <>
      <header>
        <h1>{username}</h1>
        {user.isAdministrator && <span class="tag">{t("administrator")}</span>}
        {isDisabled && <span class="tag bad">{t("disabled")}</span>}
        <span class="space" />
        {isAdministrator() && <ActionButton text={t("changePassword")} icon="key" onClick={changePassword} />}
        {isAdministrator() && <ActionButton text={t(isDisabled ? "enable" : "disable")} isDisabled={!details.data} onClick={switchLogin} />}
        {isAdministrator() && !user.isAdministrator && (
          <ActionButton text={t("removeUser")} icon="trash" kind="danger" onClick={remove} />
        )}
      </header>
      {user.isAdministrator ? (
        <p>{t("everything")}</p>
      ) : user.roles.length ? (
        <>
          {accounts.roles
            .filter((each) => user.roles.includes(each.role))
            .map((role) => (
              <RoleCard
                key={role.role}
                role={role}
                username={username}
                others={othersWith(role.role)}
                networks={details.data?.roleNetworks[role.role]}
                onGrant={() => grant(role.role)}
                reload={reload}
              />
            ))}
          {isAdministrator() && (
            <div>
              <ActionButton text={t("giveRole")} icon="add" onClick={giveRole} />
            </div>
          )}
        </>
      ) : (
        <Empty title={t("nothing")}>
          {isAdministrator() && (
            <>
              <p>{t("nothingText", { name: username })}</p>
              <div class="choices">
                <ActionButton text={t("grant")} kind="primary" onClick={() => grant(newRoleFor(username, accounts))} />
                <ActionButton text={t("giveRole")} onClick={giveRole} />
              </div>
            </>
          )}
        </Empty>
      )}
      <Fragment key="dialog">{dialog}</Fragment>
    </>
  );
}

interface RoleProps {
  role: Role;
  username: string;
  /** Other users with this role. */
  others: readonly string[];
  networks: readonly string[] | undefined;
  onGrant: () => void;
  reload: () => void;
}

function RoleCard({ role: { role, permissions }, username, others, networks, onGrant, reload }: RoleProps) {
  const revoke = async ({ resource, action }: Permission) => {
    try {
      await api.delete("/nacos/v3/auth/permission", { role, resource, action });
    } catch (error) {
      toastError(error);
    }
    reload();
  };
  const takeBack = async () => {
    await api.delete("/nacos/v3/auth/role", { role, username });
    reload();
  };
  return (
    <section class="role" aria-label={`${t("role")} ${role}`}>
      <header>
        <h2>
          <span class="muted">{t("role")}</span> {role}
        </h2>
        <span class="space" />
        {isAdministrator() && (
          <>
            <ActionButton text={t("grant")} icon="add" onClick={onGrant} />
            <ActionButton text={t("takeRole")} onClick={takeBack} />
          </>
        )}
      </header>
      {others.length > 0 && <p class="muted">{t("shared", { users: others.join(", ") })}</p>}
      {Array.isArray(networks) && <p>{t("onlyFrom", { networks: networks.join(", ") })}</p>}
      {permissions.length ? (
        <ul>
          {permissions.map((each) => (
            <li key={each.resource + each.action}>
              <span>{summarize([each])}</span>
              <code class="muted">{each.resource}</code>
              {isAdministrator() && (
                <IconButton
                  icon="close"
                  label={t("revokeNamed", { permission: describe(each) })}
                  onClick={() => void revoke(each)}
                />
              )}
            </li>
          ))}
        </ul>
      ) : (
        <p class="muted">{t("roleEmpty")}</p>
      )}
    </section>
  );
}
