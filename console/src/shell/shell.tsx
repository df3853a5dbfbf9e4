/** The frame of all views: menu, header, and the current view. */

import { useEffect, useLayoutEffect, useState } from "preact/hooks";
import { ALL_NAMESPACES, address, href, namespace, redirect, setQuery } from "../address";
import { VIEWS } from "../all_views";
import { Empty, Loading } from "../components/data";
import { Overlays, toast } from "../components/dialog";
import { IconButton } from "../components/icon_button";
import { Icon } from "../components/icons";
import { Lazy } from "../components/lazy";
import { isHelpOpen, ShortcutHelp, useShortcut } from "../components/shortcuts";
import { isExpired, isLoggedIn, logOut, session } from "../session";
import { language, setLanguage, translate } from "../texts";
import { isAllowed, START, type View } from "../views";
import { Brand } from "./brand";
import { Login } from "./login";
import { Menu } from "./menu";
import { NamespaceChooser } from "./namespaces";
import { Permitted } from "./permitted";
import { t } from "./texts";
import { isDark, switchTheme } from "./theme";
import { Troubles } from "./troubles";

export function App() {
  if (session.value === undefined) return <Loading />;
  return (
    <>
      {session.value && <Shell key={session.value.username} />}
      {(session.value === null || isExpired.value) && <Login />}
      <Overlays />
    </>
  );
}

function Shell() {
  const [isMenuOpen, setIsMenuOpen] = useState(false);
  const allowed = VIEWS.filter(isAllowed);
  const path = findPath(allowed);
  const view = allowed.find((each) => each.path === path);
  const username = session.value?.username ?? "";

  // Name the view in the address, so that it stays when its query changes.
  useLayoutEffect(() => {
    if (path && !address.value.path) redirect(path, Object.fromEntries(address.value.query));
  }, [address.value]);
  useEffect(() => setIsMenuOpen(false), [path]);
  useEffect(() => {
    document.title = view ? `${translate(view.title)} – nacos-core` : "nacos-core";
  }, [view, language.value]);
  useEffect(() => {
    if (view?.namespaces === "one" && namespace() === ALL_NAMESPACES) setQuery({ namespace: undefined });
  }, [view]);
  useShortcut("?", t("shortcuts"), () => (isHelpOpen.value = true));
  useShortcut("/", t("focusSearch"), () => document.querySelector<HTMLElement>("[data-main-search=true]")?.focus());

  return (
    <div class="shell">
      <a class="skip" href="#content" onClick={(event) => (event.preventDefault(), document.getElementById("content")?.focus())}>
        {t("skip")}
      </a>
      <aside class={isMenuOpen ? "menu open" : "menu"}>
        <a class="home" href={href(START)}>
          <Brand />
        </a>
        <Menu views={allowed} current={view?.parent ?? view?.path} />
        <small class="version">{session.value?.version}</small>
      </aside>
      {isMenuOpen && <div class="shade" onClick={() => setIsMenuOpen(false)} />}
      <header class="top">
        <span class="only-small">
          <IconButton icon="menu" label={t("menu")} isPressed={isMenuOpen} onClick={() => setIsMenuOpen(!isMenuOpen)} />
        </span>
        {view && view.namespaces !== "none" && <NamespaceChooser withAll={view.namespaces === "one or all"} />}
        <span class="space" />
        <IconButton
          icon="language"
          label={t("language")}
          onClick={() => setLanguage(language.value === "zh" ? "en" : "zh")}
        />
        <IconButton
          icon={isDark.value ? "sun" : "moon"}
          label={isDark.value ? t("themeLight") : t("themeDark")}
          onClick={switchTheme}
        />
        {isLoggedIn.value && (
          <>
            <span class="user" title={t("loggedIn", { name: username })}>
              <Icon name="user" />
              <span>{username}</span>
            </span>
            <IconButton icon="logout" label={t("logOut", { name: username })} onClick={() => logOut().catch((error: Error) => toast(error.message, { isError: true, title: t("sessionStays") }))} />
          </>
        )}
        {path !== START && <Troubles />}
      </header>
      <main id="content" tabIndex={-1}>
        {view ? (
          <Permitted view={view}>
            <Lazy key={view.path} load={view.load} props={{}} />
          </Permitted>
        ) : (
          <NoView isRefused={!path || VIEWS.some((each) => each.path === path && each.isOffered?.() !== false)} />
        )}
      </main>
      <ShortcutHelp title={t("shortcuts")} />
    </div>
  );
}

/** Without a path, a query belongs to the first list: former versions opened on it, and bookmarks have its filters. */
function findPath(allowed: readonly View[]): string | undefined {
  const { path, query } = address.value;
  return path || (query.toString() ? allowed.find((each) => each.section)?.path : START);
}

function NoView({ isRefused }: { isRefused: boolean }) {
  return (
    <Empty title={t(isRefused ? "refusedView" : "noView")}>
      <p>{t(isRefused ? "refusedViewText" : "noViewText")}</p>
      <a href={href(START)}>{t("toFirstView")}</a>
    </Empty>
  );
}
