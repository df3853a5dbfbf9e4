/** Fields of forms. Each has a label that is connected with it. */

import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { Icon } from "./icons";

interface FieldProps {
  label: string;
  value: string;
  onInput: (value: string) => void;
  help?: ComponentChildren;
  error?: string | undefined;
  placeholder?: string;
  isRequired?: boolean;
  isDisabled?: boolean;
  /** For names and other texts of which each character counts. */
  isCode?: boolean;
}

interface TextFieldProps extends FieldProps {
  type?: "text" | "password" | "number";
  autocomplete?: string;
  hasFocus?: boolean;
  suggestions?: readonly string[];
}

function describe(id: string, props: FieldProps) {
  return {
    id,
    value: props.value,
    placeholder: props.placeholder,
    required: props.isRequired,
    disabled: props.isDisabled,
    class: props.isCode ? "code" : undefined,
    "aria-invalid": props.error ? true : undefined,
    "aria-describedby": props.help || props.error ? `${id}-help` : undefined,
  } as const;
}

function Field({ id, props, children }: { id: string; props: FieldProps; children: ComponentChildren }) {
  return (
    <div class="field">
      <label for={id}>{props.label}</label>
      {children}
      {(props.error || props.help) && (
        <small id={`${id}-help`} class={props.error ? "error" : undefined}>
          {props.error || props.help}
        </small>
      )}
    </div>
  );
}

export function TextField(props: TextFieldProps) {
  const id = useId();
  const input = useRef<HTMLInputElement>(null);
  useEffect(() => {
    if (props.hasFocus) input.current?.focus();
  }, []);
  return (
    <Field id={id} props={props}>
      <input
        {...describe(id, props)}
        ref={input}
        type={(props.type ?? "text") as "text"}
        autocomplete={props.autocomplete ?? "off"}
        spellcheck={false}
        list={props.suggestions && `${id}-list`}
        onInput={(event) => props.onInput(event.currentTarget.value)}
      />
      {props.suggestions && (
        <datalist id={`${id}-list`}>
          {props.suggestions.map((each) => (
            <option key={each} value={each} />
          ))}
        </datalist>
      )}
    </Field>
  );
}

export function TextArea(props: FieldProps & { rows?: number }) {
  const id = useId();
  return (
    <Field id={id} props={props}>
      <textarea
        {...describe(id, props)}
        rows={props.rows ?? 4}
        autocomplete="off"
        spellcheck={false}
        onInput={(event) => props.onInput(event.currentTarget.value)}
      />
    </Field>
  );
}

export interface Option {
  value: string;
  text: string;
}

export function SelectField(props: FieldProps & { options: readonly Option[] }) {
  const id = useId();
  return (
    <Field id={id} props={props}>
      <select {...describe(id, props)} onChange={(event) => props.onInput(event.currentTarget.value)}>
        {props.options.map((each) => (
          <option key={each.value} value={each.value}>
            {each.text}
          </option>
        ))}
      </select>
    </Field>
  );
}

interface CheckboxProps {
  label: string;
  isChecked: boolean;
  onChange: (isChecked: boolean) => void;
  isDisabled?: boolean;
}

export function Checkbox({ label, isChecked, onChange, isDisabled }: CheckboxProps) {
  return (
    <label class="checkbox">
      <input
        type="checkbox"
        checked={isChecked}
        disabled={isDisabled}
        onChange={(event) => onChange(event.currentTarget.checked)}
      />
      {label}
    </label>
  );
}

interface SearchProps {
  label: string;
  value: string;
  /** Called when the user pauses. */
  onSearch: (value: string) => void;
  /** The key `/` moves the focus here. One field of a view may have it. */
  isMain?: boolean;
}

const PAUSE_MS = 250;

/** A field above a list. Its label is shown as long as it is empty. */
export function SearchField({ label, value, onSearch, isMain }: SearchProps) {
  const [text, setText] = useState(value);
  const timer = useRef(0);
  useEffect(() => setText(value), [value]);
  const enter = (entered: string) => {
    setText(entered);
    clearTimeout(timer.current);
    timer.current = window.setTimeout(() => onSearch(entered), PAUSE_MS);
  };
  return (
    <span class="search-field">
      <Icon name="search" />
      <input
        type="search"
        aria-label={label}
        placeholder={label}
        value={text}
        autocomplete="off"
        spellcheck={false}
        data-main-search={isMain}
        onInput={(event) => enter(event.currentTarget.value)}
      />
    </span>
  );
}

interface ChoiceProps {
  label: string;
  value: string;
  options: readonly Option[];
  onChange: (value: string) => void;
}

/** A small list to choose from above a list. Its label is only spoken. */
export function Choice({ label, value, options, onChange }: ChoiceProps) {
  return (
    <select aria-label={label} title={label} value={value} onChange={(event) => onChange(event.currentTarget.value)}>
      {options.map((each) => (
        <option key={each.value} value={each.value}>
          {each.text}
        </option>
      ))}
    </select>
  );
}
