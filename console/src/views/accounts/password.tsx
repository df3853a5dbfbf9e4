/** Users change their own password. */

import { useState } from "preact/hooks";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { toApiError } from "../../components/data";
import { toast } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { logIn, session } from "../../session";
import { writeAtOnce } from "../publish/dialog";
import { USER } from "./permissions";
import { NewPasswordField, weaknessOf } from "./strength";
import { t } from "./texts";

const EMPTY = { old: "", newPassword: "", repeated: "" };

export default function PasswordView() {
  const [form, setForm] = useState(EMPTY);
  const { old, newPassword, repeated } = form;
  const set = (name: keyof typeof EMPTY) => (value: string) => setForm((before) => ({ ...before, [name]: value }));
  const username = session.value?.username ?? "";
  const isComplete = old && !weaknessOf(newPassword, username) && repeated === newPassword;
  const change = async () => {
    // Somebody else may sit at an open console.
    await logIn(username, old).catch((error: unknown) => Promise.reject(toApiError(error).isForbidden ? new Error(t("wrongPassword")) : error));
    if (!(await writeAtOnce({ title: t("yourPassword"), write: write.put(USER, { username, newPassword }) }))) return;
    await logIn(username, newPassword); // the old token is no longer valid
    setForm(EMPTY);
    toast(t("passwordChanged", { name: username }));
  };
  return (
    <form class="view" onSubmit={(event) => event.preventDefault()}>
      <header>
        <h1>{t("yourPassword")}</h1>
      </header>
      <p class="muted">{t("passwordText")}</p>
      <div class="form">
        <TextField label={t("oldPassword")} type="password" autocomplete="current-password" value={old} onInput={set("old")} />
        <NewPasswordField label={t("newPassword")} username={username} value={newPassword} onInput={set("newPassword")} />
        <TextField
          label={t("repeated")}
          type="password"
          autocomplete="new-password"
          error={repeated && repeated !== newPassword ? t("differs") : undefined}
          value={repeated}
          onInput={set("repeated")}
        />
      </div>
      <div>
        <ActionButton text={t("changePassword")} kind="primary" type="submit" isDisabled={!isComplete} onClick={change} />
      </div>
    </form>
  );
}
