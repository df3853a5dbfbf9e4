/** The field for a new password. It refuses passwords that are guessed first; the API accepts any, as in Nacos. */

import { TextField } from "../../components/fields";
import { t } from "./texts";

const LENGTH_MIN = 8;
/** Characters that a password needs besides its obvious parts. */
const OWN_LENGTH_MIN = 6;
const DIFFERENT_MIN = 4;
const OBVIOUS = ["administrator", "password", "passw0rd", "p@ssw0rd", "p@ssword", "changeme", "iloveyou", "welcome", "letmein", "secret", "nacos", "admin", "root", "test"];
const ROWS = ["01234567890", "abcdefghijklmnopqrstuvwxyz", "qwertyuiop", "asdfghjkl", "zxcvbnm", "1qaz2wsx3edc", "1q2w3e4r5t"];
const RUN_MIN = 4;

/** Return why a password is refused; undefined if it is accepted. */
export function weaknessOf(password: string, username: string): string | undefined {
  if ([...password].length < LENGTH_MIN) return t("passwordShort", { count: LENGTH_MIN });
  const lower = password.toLowerCase();
  const words = username.length > 2 ? [...OBVIOUS, username.toLowerCase()] : OBVIOUS;
  const own = withoutRuns(words.reduce((rest, word) => rest.replaceAll(word, ""), lower));
  const isTrivial = [...own].length < OWN_LENGTH_MIN || new Set(own).size < DIFFERENT_MIN;
  return isTrivial ? t("passwordTrivial") : undefined;
}

/** Count each run of neighbouring keys, such as 1234 or qwer, as one character. */
function withoutRuns(text: string): string {
  const rows = ROWS.flatMap((row) => [row, [...row].reverse().join("")]);
  let rest = "";
  for (let at = 0; at < text.length; ) {
    let length = 1;
    while (at + length < text.length && rows.some((row) => row.includes(text.slice(at, at + length + 1)))) length++;
    rest += text[at];
    at += length >= RUN_MIN ? length : 1;
  }
  return rest;
}

interface Props {
  label: string;
  username: string;
  value: string;
  onInput: (value: string) => void;
}

export function NewPasswordField({ label, username, value, onInput }: Props) {
  return (
    <TextField
      label={label}
      type="password"
      autocomplete="new-password"
      help={t("passwordShort", { count: LENGTH_MIN })}
      error={value ? weaknessOf(value, username) : undefined}
      value={value}
      onInput={onInput}
    />
  );
}
