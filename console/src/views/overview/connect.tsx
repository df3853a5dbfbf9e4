/** How to connect the first application, with the address by which the browser has reached the node. */

import { DEFAULT_NAMESPACE } from "../../address";
import { CopyButton } from "../../components/buttons";
import { currentTab, Tabs } from "../../components/tabs";
import { WithCode } from "../../components/with_code";
import { MOUNT } from "../../mount";
import { hasPassword, isLoggedIn, may, session } from "../../session";
import { t } from "./texts";

const GRPC_PORT_OFFSET = 1000;
const PORT = Number(location.port) || (location.protocol === "https:" ? 443 : 80);
const HOST = `${location.hostname}:${PORT}`;
const ADDRESS = `${location.protocol}//${HOST}${MOUNT === "/nacos" ? "" : MOUNT || "/"}`;

interface Access {
  /** Empty: the default one. */
  namespace: string;
  /** Empty: the node needs no login. */
  user: string;
}

function findAccess(): Access {
  const writable = session.value?.namespaces.map((each) => each.namespace).filter((id) => may("w", "naming", id)) ?? [];
  return {
    namespace: writable.includes(DEFAULT_NAMESPACE) ? "" : (writable[0] ?? ""),
    user: hasPassword.value ? (session.value?.username ?? "") : isLoggedIn.value ? "USER" : "",
  };
}

function writeSpring({ namespace, user }: Access): string[] {
  return [
    "spring:",
    "  application:",
    "    name: orders",
    "  config:",
    "    import: optional:nacos:orders.yaml",
    "  cloud:",
    "    nacos:",
    `      server-addr: ${JSON.stringify(HOST)}`,
    ...(user ? [`      username: ${JSON.stringify(user)}`, "      password: ${NACOS_PASSWORD}"] : []),
    ...(namespace ? ["discovery", "config"].map((part) => `      ${part}.namespace: ${JSON.stringify(namespace)}`) : []),
  ];
}

function writePython({ namespace, user }: Access): string[] {
  const options = [
    JSON.stringify(ADDRESS),
    namespace && `namespace=${JSON.stringify(namespace)}`,
    user && `username=${JSON.stringify(user)}, password=getpass()`,
  ];
  return [
    ...(user ? ["from getpass import getpass"] : []),
    "import nacos_core",
    "",
    `client = nacos_core.connect(${options.filter(Boolean).join(", ")})`,
    'client.naming.register("orders", "127.0.0.1", 8080)',
    'input("Registered. Enter ends it.")',
  ];
}

export function Connect() {
  const tabs = [
    { name: "spring", text: t("spring") },
    { name: "python", text: t("python") },
  ];
  const isSpring = currentTab(tabs) === "spring";
  const code = (isSpring ? writeSpring : writePython)(findAccess()).join("\n");
  return (
    <section class="connect" aria-label={t("connect")}>
      <h2>{t("connect")}</h2>
      <p>
        <WithCode text={t("connectText", { address: HOST })} />
      </p>
      <Tabs label={t("examples")} tabs={tabs} />
      <div class="example">
        <pre>{code}</pre>
        <CopyButton text={code} />
      </div>
      {isSpring && (
        <p class="muted">
          <WithCode text={t("starters")} />
        </p>
      )}
      <p class="muted">{location.port ? t("ports", { port: String(PORT + GRPC_PORT_OFFSET) }) : t("behindProxy")}</p>
    </section>
  );
}
