/** Dialog that registers an MCP server. */

import { useState } from "preact/hooks";
import { namespace } from "../../address";
import { write } from "../../api/writes";
import { SelectField, TextField } from "../../components/fields";
import { WriteDialog } from "../publish/dialog";
import { t } from "./texts";
import { PROTOCOLS, STDIO } from "./mcp_types";

const QUOTED = /"([^"]*)"|'([^']*)'/g;

/** Return the words of a command; undefined if a quote is open. A backslash stays, because paths of Windows have it. */
function splitWords(command: string): string[] | undefined {
  if (/["']/.test(command.replace(QUOTED, ""))) return undefined;
  return (command.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? []).map((word) => word.replace(QUOTED, "$1$2"));
}

/** Read `host:port` or a URL; undefined if it is neither. */
function readAddress(text: string) {
  const url = URL.parse(/^\w+:\/\//.test(text.trim()) ? text : `http://${text.trim()}`);
  if (!url || !["http:", "https:"].includes(url.protocol) || url.username) return undefined;
  const isSecure = url.protocol === "https:";
  const data = { address: url.hostname.replace(/^\[|\]$/g, ""), port: url.port || (isSecure ? "443" : "80"), ...(isSecure && { transportProtocol: "https" }) };
  return { data, path: (url.pathname === "/" ? "" : url.pathname) + url.search };
}

export function NewServer({ onClose, onDone }: { onClose: () => void; onDone: (name: string) => void }) {
  const [name, setName] = useState("");
  const [description, setDescription] = useState("");
  const [version, setVersion] = useState("1.0.0");
  const [protocol, setProtocol] = useState<string>(PROTOCOLS[0]);
  const [address, setAddress] = useState("");
  const [path, setPath] = useState("/mcp");
  const [command, setCommand] = useState("");
  const isLocal = protocol === STDIO;

  const [words, endpoint] = [splitWords(command), readAddress(address)];
  const [program, ...args] = words ?? [];
  const specification = {
    name,
    description,
    protocol,
    versionDetail: { version },
    ...(isLocal ? { localServerConfig: { mcpServers: { [name]: { command: program, args } } } } : { remoteServerConfig: { exportPath: endpoint?.path || path } }),
  };
  const creation = write.post("/nacos/v3/console/ai/mcp", {
    namespaceId: namespace(),
    serverSpecification: JSON.stringify(specification),
    ...(!isLocal && { endpointSpecification: JSON.stringify({ type: "DIRECT", data: endpoint?.data }) }),
  });

  return (
    <WriteDialog
      title={t("newServer")}
      namespace={namespace()}
      write={name && version && (isLocal ? program : endpoint) ? creation : undefined}
      action={t("create")}
      onDone={() => onDone(name)}
      onClose={onClose}
    >
      <TextField label={t("name")} value={name} onInput={setName} />
      <TextField label={t("description")} value={description} onInput={setDescription} />
      <div class="form">
        <TextField label={t("version")} value={version} onInput={setVersion} />
        <SelectField
          label={t("protocol")}
          value={protocol}
          onInput={setProtocol}
          options={PROTOCOLS.map((value) => ({ value, text: value }))}
        />
      </div>
      {isLocal ? (
        <TextField label={t("command")} help={t("commandHelp")} value={command} onInput={setCommand} error={words ? undefined : t("openQuote")} isCode />
      ) : (
        <div class="form">
          <TextField label={t("address")} help={t("addressHelp")} value={address} onInput={setAddress} error={address && !endpoint ? t("badAddress") : undefined} isCode />
          <TextField label={t("path")} value={endpoint?.path || path} onInput={setPath} isDisabled={Boolean(endpoint?.path)} isCode />
        </div>
      )}
    </WriteDialog>
  );
}
