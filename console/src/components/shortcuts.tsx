/** Keyboard shortcuts. `?` shows those of the current view. */

import { signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { Dialog } from "./dialog";

interface Shortcut {
  /** As in `KeyboardEvent.key`; `Mod+s` stands for Control or Command with S. */
  key: string;
  /** Meaning, in the language of the user. */
  text: string;
  run: () => void;
}

const active = signal<readonly Shortcut[]>([]);
export const isHelpOpen = signal(false);

/** Offer a shortcut as long as the component is shown. Keys without `Mod` do nothing while the user types. */
export function useShortcut(key: string, text: string, run: () => void): void {
  const latest = useRef(run);
  latest.current = run;
  useEffect(() => {
    const shortcut = { key, text, run: () => latest.current() };
    active.value = [...active.value, shortcut];
    return () => {
      active.value = active.value.filter((each) => each !== shortcut);
    };
  }, [key, text]);
}

addEventListener("keydown", (event) => {
  const target = event.composedPath()[0];
  const isTyping =
    target instanceof HTMLElement && (target.isContentEditable || /^(INPUT|TEXTAREA|SELECT)$/.test(target.tagName));
  const isMod = event.ctrlKey || event.metaKey;
  if (event.altKey || (isTyping && !isMod) || document.querySelector("dialog[open]")) return;
  const key = isMod ? `Mod+${event.key.toLowerCase()}` : event.key;
  const shortcut = active.peek().findLast((each) => each.key === key);
  if (shortcut) {
    event.preventDefault();
    shortcut.run();
  }
});

const MOD = navigator.platform.startsWith("Mac") ? "⌘" : "Ctrl";

export function ShortcutHelp({ title }: { title: string }) {
  if (!isHelpOpen.value) return null;
  return (
    <Dialog title={title} onClose={() => (isHelpOpen.value = false)}>
      <dl class="shortcuts">
        {active.value.map((each) => (
          <div key={each.key}>
            <dt>{each.text}</dt>
            <dd>
              {each.key.split("+").map((part) => (
                <kbd key={part}>{part === "Mod" ? MOD : part.length === 1 ? part.toUpperCase() : part}</kbd>
              ))}
            </dd>
          </div>
        ))}
      </dl>
    </Dialog>
  );
}
