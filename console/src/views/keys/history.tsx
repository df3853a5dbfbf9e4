/** Who has changed one key, when, why and from what. */

import { href } from "../../address";
import { api } from "../../api/client";
import type { ConfigKey } from "../../api/configs";
import { Show, useData } from "../../components/data";
import { Dialog } from "../../components/dialog";
import { fullTime } from "../../components/time";
import { KEY, type KeyEvent } from "./drafts";
import { t } from "./texts";

export function KeyHistory({ name, of: key, onClose }: { name: ConfigKey; of: string; onClose: () => void }) {
  const history = useData((signal) => api.get(`${KEY}/history`, { ...name, key }, signal), [key]);
  return (
    <Dialog title={t("historyOf", { key })} isWide onClose={onClose}>
      <Show of={history}>
        {({ events, reach }) => (
          <>
            {events.map((each, index) => (
              <Event key={index} event={each} />
            ))}
            <p class="muted">{reach.isComplete ? t("isComplete") : t("reaches", { time: fullTime(reach.since), reason: reach.reason })}</p>
          </>
        )}
      </Show>
    </Dialog>
  );
}

function Event({ event: { changeId, time, user, message, before, after } }: { event: KeyEvent }) {
  return (
    <div class="review-change">
      <header>
        {changeId && <a href={href("change", { id: changeId })}>{changeId}</a>}
        {!before && <span class="tag good">{t("isNew")}</span>}
        {!after && <span class="tag bad">{t("isRemoved")}</span>}
        <span>{[fullTime(time), user, message].filter(Boolean).join(" · ")}</span>
      </header>
      <pre>
        {before && <span class="removed">{t("before", { value: before.value })}</span>}
        {after && <span class="added">{t("after", { value: after.value })}</span>}
      </pre>
    </div>
  );
}
