/** One version of an MCP server: its endpoints and tools. */

import { useState } from "preact/hooks";
import { namespace, open, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { checked } from "../../api/shapes";
import { ActionButton, CopyButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { Choice } from "../../components/fields";
import { may } from "../../session";
import { ChangeServer } from "./change";
import "./mcp.css";
import { t } from "./texts";
import { endpointText, isServerDetail, type ServerDetail, STDIO, type Tool } from "./types";

export default function McpServerView() {
  const query = { namespaceId: namespace(), mcpName: queryValue("name"), version: queryValue("version") };
  const server = useData(
    async (signal) => checked(isServerDetail, await api.get("/nacos/v3/console/ai/mcp", query, signal)),
    [query.namespaceId, query.mcpName, query.version],
  );
  return (
    <div class="view mcp-server" tabIndex={0}>
      <Show of={server}>{(found) => <Details server={found} reload={server.reload} />}</Show>
    </div>
  );
}

function Details({ server, reload }: { server: ServerDetail; reload: () => void }) {
  const { name, protocol, description } = server;
  const [isChanging, setIsChanging] = useState(false);
  const showChanged = (version: string) => {
    setIsChanging(false);
    toast(t("published", { name, version }));
    setQuery({ version });
    reload();
  };
  const remove = async () => {
    const question = {
      title: t("removeTitle", { name }),
      namespace: namespace(),
      text: t("removeText"),
      action: t("remove"),
      isDangerous: true,
      typed: name,
    };
    if (!(await confirm(question))) return;
    await api.delete("/nacos/v3/console/ai/mcp", { namespaceId: namespace(), mcpName: name });
    toast(t("removed", { name }));
    open("mcp");
  };
  const tools = server.toolSpec?.tools ?? [];
  return (
    <>
      <header>
        <h1>{name}</h1>
        <span class="tag">{protocol}</span>
        <Choice
          label={t("version")}
          value={server.version}
          onChange={(version) => setQuery({ version })}
          options={server.allVersions.map((each) => ({ value: each.version, text: each.version }))}
        />
        <span class="space" />
        {may("w", "config") && (
          <>
            <button type="button" onClick={() => setIsChanging(true)}>
              {t("change")}
            </button>
            <ActionButton text={t("remove")} icon="trash" kind="danger" onClick={remove} />
          </>
        )}
      </header>
      {isChanging && <ChangeServer server={server} onClose={() => setIsChanging(false)} onDone={showChanged} />}
      {description && <p>{description}</p>}
      {protocol === STDIO ? (
        <section>
          <h2>{t("command")}</h2>
          <pre tabIndex={0}>{JSON.stringify(server.localServerConfig, null, 2)}</pre>
        </section>
      ) : (
        <section>
          <h2>{t("endpoints")}</h2>
          {server.backendEndpoints?.length ? (
            <ul class="endpoints">
              {server.backendEndpoints.map(endpointText).map((text) => (
                <li key={text}>
                  <code>{text}</code>
                  <CopyButton text={text} />
                </li>
              ))}
            </ul>
          ) : (
            <p class="muted">{t("noEndpoints")}</p>
          )}
        </section>
      )}
      <section>
        <h2>{t("tools")}</h2>
        {tools.length ? (
          <dl class="tools">
            {tools.map((tool) => (
              <ToolItem key={tool.name} tool={tool} />
            ))}
          </dl>
        ) : (
          <p class="muted">{t("noTools")}</p>
        )}
      </section>
    </>
  );
}

function ToolItem({ tool }: { tool: Tool }) {
  const required = tool.inputSchema?.required ?? [];
  const names = Object.keys(tool.inputSchema?.properties ?? {}).map((each) => (required.includes(each) ? each : `${each}?`));
  return (
    <div>
      <dt>
        <code>{tool.name}</code>
      </dt>
      <dd>
        {tool.description}
        {names.length > 0 && <div class="muted">{t("parameters", { names: names.join(", ") })}</div>}
      </dd>
    </div>
  );
}
