import type { ComponentChildren } from "preact";
import type { Data } from "../../api/client";
import { t } from "./texts";

const REASONS_SHOWN_COUNT = 5;
const CLIENTS_SHOWN_COUNT = 3;

type Delivery = Data<"/nacos/v3/console/cs/config/delivery">;
type Remark = Pick<Delivery["clients"][number], "reason" | "grayName" | "appName" | "clientIp" | "isInteractive"> & { note?: string };

/** Say why clients have rejected a current version. This includes those that have failed at their start. */
export function Rejections({ delivery, children }: { delivery: Delivery; children?: ComponentChildren }) {
  const rejections = [
    ...delivery.clients.filter((each) => each.state === "rejected"),
    ...delivery.otherRejections.map((each) => ({ ...each, note: `(${t("notListening")})` })),
  ];
  if (!rejections.length) return null;
  return (
    <div class="notice rejections" role="alert">
      <div>
        {t("rejectedText", { count: rejections.length })}
        <Remarks remarks={rejections} />
        {children}
      </div>
    </div>
  );
}

/** Say what clients find doubtful in the version that they have applied. */
export function Warnings({ delivery }: { delivery: Delivery }) {
  const warnings = delivery.clients.filter((each) => each.warning).map((each) => ({ ...each, reason: each.warning }));
  if (!warnings.length) return null;
  return (
    <div class="notice rejections" role="status">
      <div>
        {t("warnedText", { count: warnings.length })}
        <Remarks remarks={warnings} />
      </div>
    </div>
  );
}

function Remarks({ remarks }: { remarks: readonly Remark[] }) {
  const clients = new Map<string, Set<string>>();
  for (const { reason, grayName, appName, clientIp, isInteractive, note } of remarks) {
    const text = [grayName && t("grayRelease", { name: grayName }), reason || t("noReason")].filter(Boolean).join(": ");
    const name = [appName !== "unknown" && appName, clientIp, isInteractive && `(${t("interactive")})`, note].filter(Boolean).join(" ");
    clients.set(text, (clients.get(text) ?? new Set<string>()).add(name));
  }
  return (
    <ul>
      {[...clients].slice(0, REASONS_SHOWN_COUNT).map(([text, names]) => (
        <li key={text}>
          <strong>{text}</strong> · {[...names].slice(0, CLIENTS_SHOWN_COUNT).join(", ")}
          {names.size > CLIENTS_SHOWN_COUNT && ", …"}
        </li>
      ))}
      {clients.size > REASONS_SHOWN_COUNT && <li>…</li>}
    </ul>
  );
}
