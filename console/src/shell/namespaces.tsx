/** Chooser of the namespace. It filters while the user types, because there may be hundreds. */

import { useEffect, useId, useRef, useState } from "preact/hooks";
import { ALL_NAMESPACES, changeNamespace, namespace } from "../address";
import { Icon } from "../components/icons";
import { session } from "../session";
import { t } from "./texts";

export function NamespaceChooser({ withAll }: { withAll: boolean }) {
  const [isOpen, setIsOpen] = useState(false);
  const [text, setText] = useState("");
  const [active, setActive] = useState(0);
  const box = useRef<HTMLDivElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const id = useId();
  const current = namespace();
  const all = [
    ...(withAll ? [{ namespace: ALL_NAMESPACES, name: t("allNamespaces") }] : []),
    ...(session.value?.namespaces ?? []),
  ];
  const wanted = text.trim().toLowerCase();
  const found = all.filter((each) => `${each.name} ${each.namespace}`.toLowerCase().includes(wanted));
  const name = all.find((each) => each.namespace === current)?.name ?? current;

  useEffect(() => {
    if (!isOpen) return undefined;
    setText("");
    setActive(Math.max(0, all.findIndex((each) => each.namespace === current)));
    const close = (event: Event) => box.current?.contains(event.target as Node) || setIsOpen(false);
    addEventListener("pointerdown", close);
    return () => removeEventListener("pointerdown", close);
  }, [isOpen]);
  useEffect(() => document.getElementById(`${id}-${active}`)?.scrollIntoView({ block: "nearest" }), [active, isOpen]);

  const choose = (value: string | undefined) => {
    if (value === undefined) return;
    changeNamespace(value);
    setIsOpen(false);
    button.current?.focus();
  };
  const press = (event: KeyboardEvent) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step) setActive(Math.min(found.length - 1, Math.max(0, active + step)));
    else if (event.key === "Enter") choose(found[active]?.namespace);
    else if (event.key === "Escape") {
      setIsOpen(false);
      button.current?.focus();
    } else return;
    event.preventDefault();
  };
  return (
    <div class="chooser" ref={box}>
      <button
        type="button"
        ref={button}
        aria-expanded={isOpen}
        aria-haspopup="listbox"
        title={t("namespace")}
        onClick={() => setIsOpen(!isOpen)}
      >
        <Icon name="namespace" />
        <span class="visually-hidden">{t("namespace")}:</span>
        <span class="chosen">{name}</span>
        <Icon name="chevron" size={12} />
      </button>
      {isOpen && (
        <div class="popup">
          <input
            type="search"
            role="combobox"
            list={undefined}
            aria-label={t("searchNamespace")}
            aria-expanded="true"
            aria-controls={`${id}-list`}
            aria-activedescendant={found.length ? `${id}-${active}` : undefined}
            placeholder={t("searchNamespace")}
            value={text}
            ref={(input) => input?.focus()}
            onInput={(event) => {
              setText(event.currentTarget.value);
              setActive(0);
            }}
            onKeyDown={press}
          />
          <div role="listbox" id={`${id}-list`} aria-label={t("namespace")} class="options">
            {found.map((each, index) => (
              <div
                key={each.namespace}
                id={`${id}-${index}`}
                role="option"
                aria-selected={each.namespace === current}
                class={index === active ? "active" : ""}
                onClick={() => choose(each.namespace)}
              >
                <span>{each.name}</span>
                {each.name !== each.namespace && each.namespace !== ALL_NAMESPACES && <code>{each.namespace}</code>}
              </div>
            ))}
          </div>
          {!found.length && <p class="hint">{t("noNamespace")}</p>}
        </div>
      )}
    </div>
  );
}
