/** The last use of a user or an access token. */

import { api, type Data } from "../api/client";
import { useData } from "./data";
import type { Column } from "./table";
import { t } from "./texts";
import { Time } from "./time";

export type AccountDetails = Data<"/nacos/v3/auth/details">;

export function useAccountDetails() {
  return useData((signal) => api.get("/nacos/v3/auth/details", {}, signal), []);
}

export function lastUseColumn<Row>(details: AccountDetails | undefined, kind: "userUses" | "tokenUses", nameOf: (row: Row) => string): Column<Row> {
  const cell = (row: Row) => {
    const ms = details?.[kind][nameOf(row)];
    return typeof ms === "number" ? <Time ms={ms} /> : details && <span class="muted">{t("noUseKnown")}</span>;
  };
  const title = t(details?.missingMembers.length ? "lastUseIncomplete" : "lastUse");
  return { name: "lastUse", title, width: "150px", cell, isOptional: true };
}
