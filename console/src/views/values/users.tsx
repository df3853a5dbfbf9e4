import { href } from "../../address";
import { t } from "./texts";
import type { Details } from "./values";

/** The configurations that refer to a value. Those that the user may not view are only counted. */
export function Users({ details: { value, users }, hasLinks = false }: { details: Details; hasLinks?: boolean }) {
  const hiddenCount = value.usersCount - users.length;
  return (
    <ul class="value-list" aria-label={t("usedBy")} tabIndex={0}>
      {users.map(({ namespaceId, groupName, dataId, release }) => {
        const link = href(release ? "releases" : "config", { namespace: namespaceId, group: groupName, name: dataId });
        return (
          <li key={[namespaceId, groupName, dataId, release].join("\n")}>
            {hasLinks ? <a href={link}>{dataId}</a> : <span>{dataId}</span>}
            <span class="muted">
              {namespaceId} / {groupName}
            </span>
            {release && <span class="tag warn">{t("release", { name: release })}</span>}
          </li>
        );
      })}
      {hiddenCount > 0 && <li class="muted">{t("moreUsers", { count: hiddenCount })}</li>}
    </ul>
  );
}
