/** The login. It covers the view, so the address and unsaved work stay, and the view appears after the login. */

import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { toApiError } from "../components/data";
import { TextField } from "../components/fields";
import { findSignIn, hasPassword, isExpired, logIn, session, signInProblem } from "../session";
import { Brand } from "./brand";
import { t } from "./texts";

function describeProblem(): string {
  if (!signInProblem.value) return "";
  return signInProblem.value === "noAccess" ? t("noAccess") : t("failed");
}

export function Login() {
  const [user, setUser] = useState(isExpired.value && hasPassword.value ? (session.value?.username ?? "") : "");
  const [isKnown] = useState(Boolean(user));
  const [password, setPassword] = useState("");
  const [error, setError] = useState(describeProblem);
  const [signIn, setSignIn] = useState<string>();
  const [isRunning, setIsRunning] = useState(false);
  const dialog = useRef<HTMLDialogElement>(null);
  const show = () => dialog.current?.showModal(); // above other dialogs
  useLayoutEffect(show, []);
  useEffect(() => void findSignIn().then(setSignIn, () => undefined), []);
  const submit = async (event: Event) => {
    event.preventDefault();
    setIsRunning(true);
    setError("");
    try {
      await logIn(user, password);
    } catch (thrown) {
      const failure = toApiError(thrown);
      setError(failure.isForbidden ? t("wrongPassword") : t("loginFailed", { reason: failure.message }));
      setIsRunning(false);
    }
  };
  return (
    // Browsers close a dialog at the second Escape, even if it refuses. The view behind it is out of date.
    <dialog ref={dialog} class="login" aria-label={t("logIn")} onCancel={(event) => event.preventDefault()} onClose={show}>
      <form onSubmit={submit}>
        <Brand />
        {isExpired.value && <p class="notice">{t("loginEnded")}</p>}
        <TextField label={t("user")} value={user} onInput={setUser} autocomplete="username" isRequired hasFocus={!isKnown} />
        <TextField
          label={t("password")}
          type="password"
          value={password}
          onInput={setPassword}
          autocomplete="current-password"
          isRequired
          hasFocus={isKnown}
        />
        {error && (
          <p class="error" role="alert">
            {error}
          </p>
        )}
        <button type="submit" class="primary" disabled={isRunning}>
          {t("logIn")}
        </button>
        {signIn && (
          // After an expired login, unsaved work stays in this tab: the new one passes the token on.
          <a class="button" href={signIn} {...(isExpired.value && { target: "_blank" })}>
            {t("signIn")}
          </a>
        )}
      </form>
    </dialog>
  );
}
