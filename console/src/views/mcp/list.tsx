/** The MCP servers of a namespace. */

import { useState } from "preact/hooks";
import { href, namespace, open, queryValue, setQuery } from "../../address";
import { api } from "../../api/client";
import { checked } from "../../api/shapes";
import { ActionButton } from "../../components/buttons";
import { Empty } from "../../components/data";
import { toast } from "../../components/dialog";
import { SearchField } from "../../components/fields";
import { Filters } from "../../components/filters";
import { useRemoteRows } from "../../components/rows";
import { Table } from "../../components/table";
import { may } from "../../session";
import { NewServer } from "./new";
import { t } from "./texts";
import { areServers } from "./types";

export default function McpServersView() {
  const where = namespace();
  const name = queryValue("name");
  const [isNew, setIsNew] = useState(false);
  const rows = useRemoteRows(
    async (page, signal) => {
      const query = { namespaceId: where, mcpName: name, search: "blur", ...page };
      const found = await api.get("/nacos/v3/console/ai/mcp/list", query, signal);
      return { count: found.totalCount, rows: checked(areServers, found.pageItems) };
    },
    [where, name],
  );
  const finish = (created: string) => {
    toast(t("created", { name: created }));
    open("mcp-server", { name: created });
  };
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
        <span class="space" />
        {may("w", "config") && may("w", "naming") && (
          <ActionButton text={t("newServer")} icon="add" kind="primary" onClick={() => setIsNew(true)} />
        )}
      </header>
      <Filters count={rows.count}>
        <SearchField label={t("name")} value={name} onSearch={(part) => setQuery({ name: part, at: undefined })} isMain />
      </Filters>
      <Table
        label={t("title")}
        rows={rows}
        rowKey={(each) => each.id}
        rowHref={(each) => href("mcp-server", { name: each.name })}
        columns={[
          { name: "name", title: t("name"), width: "minmax(120px, 2fr)", cell: (each) => each.name },
          {
            name: "description",
            title: t("description"),
            width: "minmax(120px, 4fr)",
            cell: (each) => <span class="muted">{each.description}</span>,
            isOptional: true,
          },
          {
            name: "protocol",
            title: t("protocol"),
            width: "140px",
            cell: (each) => <span class="tag">{each.protocol}</span>,
          },
          { name: "version", title: t("version"), width: "90px", cell: (each) => each.version },
        ]}
        empty={<Empty title={t(name ? "noMatch" : "none")} />}
      />
      {isNew && <NewServer onClose={() => setIsNew(false)} onDone={finish} />}
    </div>
  );
}
