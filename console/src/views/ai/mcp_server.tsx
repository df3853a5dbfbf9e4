/** What one version of an MCP server offers: its endpoints and tools. */

import { namespace } from "../../address";
import { api } from "../../api/client";
import { checked } from "../../api/shapes";
import { CopyButton } from "../../components/buttons";
import { useData } from "../../components/data";
import { endpointText, isServerDetail, type ServerDetail, STDIO, type Tool } from "./mcp_types";
import { t } from "./texts";

export async function loadServer(mcpName: string, version: string, signal?: AbortSignal): Promise<ServerDetail> {
  const query = { namespaceId: namespace(), mcpName, version };
  return checked(isServerDetail, await api.get("/nacos/v3/console/ai/mcp", query, signal));
}

/** Return the instances of the server's service that nobody checks. */
async function loadUnchecked({ remoteServerConfig }: ServerDetail, signal: AbortSignal) {
  const { serviceName: name, groupName } = remoteServerConfig?.serviceRef ?? {};
  if (!name) return [];
  const found = await api.get("/nacos/v3/console/ns/unchecked", { namespaceId: namespace(), name }, signal);
  return [...found.instances, ...(found.mcpEndpoints ?? [])].filter((each) => each.groupName === groupName);
}

export function ServerOverview({ server }: { server: ServerDetail }) {
  const { protocol } = server;
  const tools = server.toolSpec?.tools ?? [];
  const unchecked = useData((signal) => loadUnchecked(server, signal), [server.id, server.version]);
  return (
    <>
      <section>
        <h2>{t("protocol")}</h2>
        <p>{protocol}</p>
      </section>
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
              {server.backendEndpoints.map((each) => (
                <li key={endpointText(each)}>
                  <code>{endpointText(each)}</code>
                  <CopyButton text={endpointText(each)} />
                  {unchecked.data?.some(({ ip, port }) => ip === each.address && port === each.port) && <span class="tag warn">{t("unchecked")}</span>}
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
