/** All users with their permissions. */

import { useState } from "preact/hooks";
import { href, open, queryValue, setQuery } from "../../address";
import { ActionButton } from "../../components/buttons";
import { Empty, Show } from "../../components/data";
import { toast } from "../../components/dialog";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { lastUseColumn, useAccountDetails } from "../../components/last_use";
import { useLocalRows } from "../../components/rows";
import { Table } from "../../components/table";
import { isAdministrator, isLoggedIn } from "../../session";
import { Password } from "./dialogs";
import { type Accounts, rightsOfUser, type User, useAccounts } from "./permissions";
import { t } from "./texts";

export default function AccountsView() {
  const accounts = useAccounts();
  const [isCreating, setIsCreating] = useState(false);
  const create = (name: string) => {
    toast(t("created", { name }));
    open("account", { user: name });
  };
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {isAdministrator() && (
          <ActionButton text={t("newUser")} icon="add" kind="primary" onClick={() => setIsCreating(true)} />
        )}
      </header>
      {!isLoggedIn.value && <p class="notice">{t("authOff")}</p>}
      <Show of={accounts}>{(found) => <Users accounts={found} />}</Show>
      {isCreating && <Password onClose={() => setIsCreating(false)} onDone={create} />}
    </div>
  );
}

function Users({ accounts }: { accounts: Accounts }) {
  const details = useAccountDetails().data;
  const part = queryValue("name");
  const found = accounts.users.filter((each) => each.username.toLowerCase().includes(part.toLowerCase()));
  const rows = useLocalRows(found, (each) => each.username, part);
  const summary = (user: User) => rightsOfUser(user, accounts.roles);
  return (
    <>
      <Filters count={found.length}>
        <SearchField label={t("name")} value={part} onSearch={(name) => setQuery({ name, at: undefined })} isMain />
      </Filters>
      <Table
        label={t("title")}
        rows={rows}
        rowKey={(each) => each.username}
        rowHref={(each) => href("account", { user: each.username })}
        columns={[
          {
            name: "name",
            title: t("user"),
            width: "minmax(110px, 1fr)",
            cell: (each) => (
              <>
                {each.username} {each.isDisabled && <span class="tag bad">{t("disabled")}</span>}
              </>
            ),
            isSortable: true,
          },
          {
            name: "may",
            title: t("may"),
            width: "minmax(150px, 3fr)",
            cell: (each) => <span title={summary(each)}>{summary(each) || <span class="muted">{t("nothing")}</span>}</span>,
          },
          {
            name: "roles",
            title: t("roles"),
            width: "minmax(100px, 1fr)",
            cell: (each) => <span class="muted">{each.roles.join(", ")}</span>,
            isOptional: true,
          },
          lastUseColumn<User>(details, "userUses", (each) => each.username),
        ]}
        empty={<Empty title={part ? t("noMatch") : t("none")} />}
      />
    </>
  );
}
