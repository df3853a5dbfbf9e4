/** The roles, each with its permissions and all who have it. */

import { useState } from "preact/hooks";
import { href, queryValue, setQuery } from "../../address";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Show } from "../../components/data";
import { toastError } from "../../components/dialog";
import { Facts } from "../../components/facts";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { IconButton } from "../../components/icon_button";
import { isAdministrator } from "../../session";
import { WriteDialog, writeAtOnce } from "../publish/dialog";
import { Grant, holdersOf } from "./dialogs";
import { ADMIN, describe, PERMISSION, READ_ALL, ROLE, type Role, rightsOf, summarize, useAccounts } from "./permissions";
import { t } from "./texts";

const SHOWN_COUNT = 50;
/** The administrator that always exists. */
const FIRST_USER = "nacos";

export default function RolesView() {
  const accounts = useAccounts();
  const [isCreating, setIsCreating] = useState(false);
  const part = queryValue("name");
  const found = accounts.data?.roles.filter((each) => each.role.toLowerCase().includes(part.toLowerCase()));
  const show = (name: string) => {
    setIsCreating(false);
    setQuery({ name });
    accounts.reload();
  };
  return (
    <div class="view account" tabIndex={0}>
      <header>
        <h1>{t("roles")}</h1>
        <span class="space" />
        {isAdministrator() && <ActionButton text={t("newRole")} icon="add" kind="primary" onClick={() => setIsCreating(true)} />}
      </header>
      <Filters count={found?.length}>
        <SearchField label={t("name")} value={part} onSearch={(name) => setQuery({ name })} isMain />
      </Filters>
      <Show of={accounts}>{() => found?.slice(0, SHOWN_COUNT).map((each) => <RoleCard key={each.role} of={each} reload={accounts.reload} />)}</Show>
      {found && found.length > SHOWN_COUNT && <p class="muted">{t("onlyFirst", { count: SHOWN_COUNT })}</p>}
      {isCreating && <Grant reload={accounts.reload} onClose={() => setIsCreating(false)} onDone={show} />}
    </div>
  );
}

/** On the page of `user`, the role can be taken from that user. Elsewhere it can be deleted. */
export function RoleCard({ of, user, isKept = false, reload }: { of: Role; user?: string; isKept?: boolean; reload: () => void }) {
  const { role, permissions, users, tokens, groups, networks } = of;
  const [dialog, setDialog] = useState<"grant" | "remove" | "take">();
  const isBuiltIn = role === ADMIN || role === READ_ALL;
  const close = () => {
    setDialog(undefined);
    reload();
  };
  const closing = { isDangerous: true, onOutdated: reload, onClose: close, onDone: close };
  const links = (names: readonly string[], to: (name: string) => string) =>
    names.length > 0 && names.map((name, index) => [index > 0 && ", ", <a href={to(name)}>{name}</a>]);
  return (
    <section class="role" aria-label={`${t("role")} ${role}`}>
      <header>
        <h2>{user ? <a href={href("roles", { name: role })}>{role}</a> : role}</h2>
        {isBuiltIn && <span class="tag">{t("builtIn")}</span>}
        <span class="space" />
        {isAdministrator() && !isBuiltIn && <ActionButton text={t("grant")} icon="add" onClick={() => setDialog("grant")} />}
        {isAdministrator() && !isBuiltIn && !user && <ActionButton text={t("removeRole")} onClick={() => setDialog("remove")} />}
        {isAdministrator() && user && user !== FIRST_USER && <ActionButton text={t("takeRole")} isDisabled={isKept} onClick={() => setDialog("take")} />}
      </header>
      <Facts
        lines={[
          [t("users"), links(users, (name) => href("account", { user: name }))],
          [t("tokens"), links(tokens, (name) => href("tokens", { name }))],
          [t("groups"), groups.join(", ")],
          [t("onlyFrom"), networks.join(", ")],
        ]}
      />
      <ul>
        {!permissions.length && <li>{rightsOf(of) || t("roleEmpty")}</li>}
        {permissions.map((each) => {
          const title = t("revokeNamed", { permission: describe(each) });
          const revoke = () => writeAtOnce({ title, write: write.delete(PERMISSION, { role, ...each }) }).then(reload, toastError);
          return (
            <li key={each.resource + each.action}>
              <span>{summarize([each])}</span>
              <code class="muted">{each.resource}</code>
              {isAdministrator() && <IconButton icon="close" label={title} onClick={revoke} />}
            </li>
          );
        })}
      </ul>
      {dialog === "grant" && <Grant of={of} reload={reload} onClose={close} onDone={close} />}
      {dialog === "remove" && (
        <WriteDialog {...closing} title={t("removeUserTitle", { name: role })} action={t("removeRole")} write={write.delete(ROLE, { role })}>
          <p>{t("removeRoleText", { users: holdersOf(of).join(", ") || "–" })}</p>
        </WriteDialog>
      )}
      {dialog === "take" && user && (
        <WriteDialog {...closing} title={t("takeRoleTitle", { role, name: user })} action={t("takeRole")} write={write.delete(ROLE, { role, username: user })}>
          <p>{rightsOf(of)}</p>
        </WriteDialog>
      )}
    </section>
  );
}
