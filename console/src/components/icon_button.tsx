import { Icon, type IconName } from "./icons";

interface IconButtonProps {
  icon: IconName;
  /** Name for screen readers, and the tooltip. */
  label: string;
  onClick: () => void;
  isPressed?: boolean;
}

/** A button that shows only an icon. */
export function IconButton({ icon, label, onClick, isPressed }: IconButtonProps) {
  return (
    <button type="button" class="icon-button" aria-label={label} title={label} aria-pressed={isPressed} onClick={onClick}>
      <Icon name={icon} />
    </button>
  );
}
