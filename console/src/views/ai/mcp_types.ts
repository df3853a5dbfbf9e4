/** Documents of the registry of MCP servers. The API document leaves their shape open, as it belongs to the clients. */

import { fields, isAnything, isNumber, isText, listOf, mapOf, optional } from "../../api/shapes";

interface Server {
  id: string;
  name: string;
  protocol?: string | null;
  description?: string | null;
  version: string;
}

interface Endpoint {
  protocol?: string | null;
  address: string;
  port: number;
  path?: string | null;
}

interface ServiceRef {
  groupName?: string | null;
  serviceName?: string | null;
}

interface InputSchema {
  properties?: Record<string, unknown> | null;
  required?: string[] | null;
}

export interface Tool {
  name: string;
  description?: string | null;
  inputSchema?: InputSchema | null;
}

export interface ServerDetail extends Server {
  allVersions: { version: string }[];
  toolSpec?: { tools?: Tool[] | null } | null;
  resourceSpec?: unknown;
  localServerConfig?: unknown;
  remoteServerConfig?: { serviceRef?: ServiceRef | null } | null;
  backendEndpoints?: Endpoint[] | null;
  frontendEndpoints?: Endpoint[] | null;
}

const SERVER = { id: isText, name: isText, protocol: optional(isText), description: optional(isText), version: isText };

const areEndpoints = listOf(
  fields<Endpoint>({ protocol: optional(isText), address: isText, port: isNumber, path: optional(isText) }),
);
const isInputSchema = fields<InputSchema>({ properties: optional(mapOf(isAnything)), required: optional(listOf(isText)) });
const isTool = fields<Tool>({ name: isText, description: optional(isText), inputSchema: optional(isInputSchema) });

export const isServerDetail = fields<ServerDetail>({
  ...SERVER,
  allVersions: listOf(fields<{ version: string }>({ version: isText })),
  toolSpec: optional(fields<{ tools?: Tool[] | null }>({ tools: optional(listOf(isTool)) })),
  resourceSpec: isAnything,
  localServerConfig: isAnything,
  remoteServerConfig: optional(fields<{ serviceRef?: ServiceRef | null }>({ serviceRef: optional(fields<ServiceRef>({ groupName: optional(isText), serviceName: optional(isText) })) })),
  backendEndpoints: optional(areEndpoints),
  frontendEndpoints: optional(areEndpoints),
});

export const STDIO = "stdio";
export const PROTOCOLS = ["mcp-streamable", "mcp-sse", STDIO] as const;

export function endpointText({ protocol, address, port, path }: Endpoint): string {
  const host = address.includes(":") ? `[${address}]` : address;
  return `${protocol ?? "http"}://${host}:${port}${path ?? ""}`;
}
