import { defineView } from "../../views";

export default [
  defineView({
    path: "mcp",
    title: ["MCP servers", "MCP 服务器"],
    icon: "plug",
    section: "services",
    place: 50,
    needs: "config",
    namespaces: "one",
    load: () => import("./list"),
  }),
  defineView({
    path: "mcp-server",
    title: ["MCP server", "MCP 服务器"],
    parent: "mcp",
    needs: "config",
    namespaces: "one",
    load: () => import("./server"),
  }),
];
