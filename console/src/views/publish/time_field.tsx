import { useId, useState } from "preact/hooks";
import { wordReason } from "../../api/reasons";
import { t } from "./texts";

/** The time of a change. `onInput` gets milliseconds since 1970, 0 for none, and NaN for half a time or a past one. */
export function TimeField({ help, onInput }: { help: string; onInput: (ms: number) => void }) {
  const id = useId();
  const [isPast, setIsPast] = useState(false);
  const read = ({ currentTarget: { value, validity } }: { currentTarget: HTMLInputElement }) => {
    const ms = new Date(value).getTime();
    setIsPast(ms <= Date.now());
    onInput(!value && !validity.badInput ? 0 : ms > Date.now() ? ms : Number.NaN);
  };
  return (
    <div class="field">
      <label for={id}>{t("time")}</label>
      <input id={id} type="datetime-local" aria-describedby={`${id}-help`} aria-invalid={isPast} onInput={read} onKeyUp={read} onBlur={read} />
      <small id={`${id}-help`} class={isPast ? "error" : undefined}>
        {isPast ? wordReason({ code: "time-unfit" }) : help}
      </small>
    </div>
  );
}
