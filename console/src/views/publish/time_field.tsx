import { useId } from "preact/hooks";
import { t } from "./texts";

/** The time of a change. `onInput` gets milliseconds since 1970, 0 for none, and NaN for half a time. */
export function TimeField({ help, onInput }: { help: string; onInput: (ms: number) => void }) {
  const id = useId();
  const read = ({ currentTarget: { value, validity } }: { currentTarget: HTMLInputElement }) =>
    onInput(value || validity.badInput ? new Date(value).getTime() : 0);
  return (
    <div class="field">
      <label for={id}>{t("time")}</label>
      <input id={id} type="datetime-local" aria-describedby={`${id}-help`} onInput={read} onKeyUp={read} onBlur={read} />
      <small id={`${id}-help`}>{help}</small>
    </div>
  );
}
