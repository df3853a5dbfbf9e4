/** Users change their own password. */

import { useState } from "preact/hooks";
import { api } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { toast } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { logIn, session } from "../../session";
import { t } from "./texts";

export default function PasswordView() {
  const [newPassword, setNewPassword] = useState("");
  const username = session.value?.username ?? "";
  const change = async () => {
    await api.put("/nacos/v3/auth/user", { username, newPassword });
    await logIn(username, newPassword); // the old token is no longer valid
    setNewPassword("");
    toast(t("passwordChanged", { name: username }));
  };
  return (
    <div class="view">
      <header>
        <h1>{t("yourPassword")}</h1>
      </header>
      <div class="form">
        <TextField
          label={t("newPassword")}
          type="password"
          autocomplete="new-password"
          help={t("passwordText")}
          value={newPassword}
          onInput={setNewPassword}
        />
      </div>
      <div>
        <ActionButton text={t("changePassword")} kind="primary" isDisabled={!newPassword} onClick={change} />
      </div>
    </div>
  );
}
