/** Changes of instances. Each asks first if it leaves the service without a serving instance. */

import { api } from "../../api/client";
import { checked } from "../../api/shapes";
import { useData } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { isServing } from "./health";
import { t } from "./texts";
import { addressOf, areInstances, type Instance, keyOf, nameOf, type ServiceKey } from "./types";

export interface Change {
  enabled?: boolean;
  weight?: number;
  metadata?: string;
}

/** The last change. The next one waits for it, or two quick clicks would each see another serving instance. */
let running: Promise<unknown> = Promise.resolve();

/** Change one instance, or `enabled` of several. Return false if the user has cancelled. */
export function changeInstances(key: ServiceKey, changed: readonly Instance[], change: Change): Promise<boolean> {
  const result = running.then(() => askAndChange(key, changed, change));
  running = result.catch(() => undefined);
  return result;
}

async function askAndChange(key: ServiceKey, changed: readonly Instance[], change: Change): Promise<boolean> {
  if ((change.enabled === false || change.weight === 0) && (await areLastServing(key, changed))) {
    const question = {
      title: t("stopService", { name: key.serviceName }),
      namespace: key.namespaceId,
      text: <LastWarning name={key.serviceName} />,
      action: t(change.enabled === false ? "turnOffAnyway" : "saveAnyway"),
      isDangerous: true,
    };
    if (!(await confirm(question))) return false;
  }
  const [first] = changed;
  if (first && changed.length === 1) await api.put("/nacos/v3/console/ns/instance", { ...nameOf(key, first), ...change });
  else await changeAll(key, changed, change.enabled ? "enable" : "disable");
  return true;
}

/** Remove one instance, or several persistent ones, if the user agrees. Return whether this was done. */
export async function removeInstances(key: ServiceKey, removed: readonly Instance[]): Promise<boolean> {
  const [first] = removed;
  if (!first) return false;
  const [name, count] = [addressOf(first), removed.length];
  const question = {
    title: count === 1 ? t("removeInstance", { name }) : t("removeInstances", { count }),
    namespace: key.namespaceId,
    text: <RemovalText serviceKey={key} removed={removed} />,
    action: t("remove"),
    isDangerous: true,
  };
  if (!(await confirm(question))) return false;
  if (count === 1) await api.delete("/nacos/v3/admin/ns/instance", { ...nameOf(key, first), ephemeral: first.ephemeral });
  else await changeAll(key, removed, "remove");
  toast(count === 1 ? t("removed", { name }) : t("removedMany", { count }));
  return true;
}

function RemovalText({ serviceKey, removed }: { serviceKey: ServiceKey; removed: readonly Instance[] }) {
  const areLast = useData(() => areLastServing(serviceKey, removed), []);
  if (areLast.data) return <LastWarning name={serviceKey.serviceName} />;
  return <p>{t("removeInstanceText", { count: removed.length })}</p>;
}

function LastWarning({ name }: { name: string }) {
  return <p class="notice bad">{t("lastServing", { name })}</p>;
}

/** Return whether no other instance serves. The node is asked, because the page may be some seconds behind. */
async function areLastServing(key: ServiceKey, instances: readonly Instance[]): Promise<boolean> {
  const found = await api.get("/nacos/v3/console/ns/instance/all", key);
  const serving = checked(areInstances, found.instances ?? []).filter(isServing);
  const keys = new Set(instances.map(keyOf));
  return serving.length > 0 && serving.every((each) => keys.has(keyOf(each)));
}

/** Send one request, so that a closed tab does not leave some of the instances as they were. */
function changeAll(key: ServiceKey, changed: readonly Instance[], operation: "enable" | "disable" | "remove") {
  const instances = JSON.stringify(changed.map(({ ip, port, clusterName }) => ({ ip, port, clusterName })));
  return api.post("/nacos/v3/console/ns/instance/batch", { ...key, operation, instances });
}
