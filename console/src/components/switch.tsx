interface SwitchProps {
  /** Name for screen readers. */
  label: string;
  isOn: boolean;
  /** Without it, the switch is disabled. */
  onChange: ((isOn: boolean) => void) | undefined;
  /** The arrow keys of a table move the focus here. */
  isRowFocus?: boolean;
}

export function Switch({ label, isOn, onChange, isRowFocus }: SwitchProps) {
  return (
    <button
      type="button"
      class="switch"
      role="switch"
      aria-label={label}
      aria-checked={isOn}
      data-row-focus={isRowFocus}
      disabled={!onChange}
      onClick={() => onChange?.(!isOn)}
    />
  );
}
