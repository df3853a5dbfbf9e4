/** Dialog that publishes a new version of an MCP server, from an existing one. */

import { useState } from "preact/hooks";
import { write } from "../../api/writes";
import { TextArea, TextField } from "../../components/fields";
import { isJson } from "../keys/items";
import { WriteDialog } from "../publish/dialog";
import { type ChangeProps, useLatest } from "./dialogs";
import { t } from "./texts";
import { type ServerDetail, STDIO } from "./mcp_types";

const NO_TOOLS = { tools: [] };

/** Return the parts of a server that a publication repeats; the node works out the others. */
function specificationOf(server: ServerDetail) {
  const { version, allVersions, toolSpec, resourceSpec, backendEndpoints, frontendEndpoints, ...kept } = server;
  return kept;
}

export function ChangeServer({ resource, reload, onClose, onDone, ...first }: ChangeProps & { server: ServerDetail; reload: () => void }) {
  const [server] = useState(first.server); // the page behind the dialog follows the latest version
  const isLocal = server.protocol === STDIO;
  const [version, setVersion] = useState("");
  const [description, setDescription] = useState(server.description ?? "");
  const [command, setCommand] = useState(JSON.stringify(server.localServerConfig ?? {}, null, 2));
  const [tools, setTools] = useState(JSON.stringify(server.toolSpec ?? NO_TOOLS, null, 2));
  const errorOf = (text: string) => (isJson(text) ? undefined : t("notJson"));

  const latest = useLatest(resource, server.version === resource.latest);

  const publishing = () => {
    const specification = { ...specificationOf(server), description, versionDetail: { version }, ...(isLocal && { localServerConfig: JSON.parse(command) }) };
    return write.put("/nacos/v3/console/ai/mcp", {
      namespaceId: resource.namespaceId,
      serverSpecification: JSON.stringify(specification),
      toolSpecification: tools,
      ...(Boolean(server.resourceSpec) && { resourceSpecification: JSON.stringify(server.resourceSpec) }),
      latest: latest.isOn,
      seenLatest: resource.latest ?? "",
      ...(!isLocal && { endpointSpecification: JSON.stringify({ type: "REF", data: server.remoteServerConfig?.serviceRef }) }),
    });
  };

  return (
    <WriteDialog
      title={t("basedOn", { name: server.name, version: server.version })}
      namespace={resource.namespaceId}
      isWide
      write={version && isJson(tools) && isJson(command) ? publishing() : undefined}
      action={t("publish")}
      onDone={() => onDone(version)}
      onOutdated={reload}
      onClose={onClose}
    >
      <div class="form">
        <TextField label={t("version")} help={t("versionHelp")} value={version} onInput={setVersion} />
        <TextField label={t("description")} value={description} onInput={setDescription} />
      </div>
      {latest.field}
      {isLocal && (
        <TextArea label={t("command")} value={command} onInput={setCommand} error={errorOf(command)} rows={8} isCode />
      )}
      <TextArea label={t("tools")} value={tools} onInput={setTools} error={errorOf(tools)} rows={14} isCode />
    </WriteDialog>
  );
}
