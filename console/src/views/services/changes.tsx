/** Changes of instances. The node objects if one leaves the service without a serving instance. */

import { write } from "../../api/writes";
import { toast } from "../../components/dialog";
import { ForecastNotice, useForecast } from "../meetings/forecast";
import { confirmWrite, writeAtOnce } from "../publish/dialog";
import { t } from "./texts";
import { addressOf, type Instance, nameOf, type ServiceKey } from "./types";

/** The last change. The next one waits for it, or two quick clicks would each see another serving instance. */
let running: Promise<unknown> = Promise.resolve();

/** Take instances offline, or bring them online. Return false if the user has cancelled. */
export async function switchInstances(key: ServiceKey, changed: readonly Instance[], enabled: boolean): Promise<boolean> {
  const question = { title: t("stopService", { name: key.serviceName }), namespace: key.namespaceId, action: t("turnOff") };
  const made = running.then(() => writeAtOnce({ ...question, write: changeAll(key, changed, enabled ? "enable" : "disable") }));
  running = made.catch(() => undefined);
  return Boolean(await made);
}

/** Remove one instance, or several persistent ones, if the user agrees. Return whether this was done. */
export async function removeInstances(key: ServiceKey, removed: readonly Instance[]): Promise<boolean> {
  const [first] = removed;
  if (!first) return false;
  const [name, count] = [addressOf(first), removed.length];
  const made = await confirmWrite({
    title: count === 1 ? t("removeInstance", { name }) : t("removeInstances", { count }),
    namespace: key.namespaceId,
    write: first.ephemeral ? write.delete("/nacos/v3/admin/ns/instance", { ...nameOf(key, first), ephemeral: true }) : changeAll(key, removed, "remove"),
    children: [<p>{t("removeInstanceText", { count })}</p>, first.ephemeral && <Loss serviceKey={key} instance={first} />],
    action: t("remove"),
    isDangerous: true,
  });
  if (made) toast(count === 1 ? t("removed", { name }) : t("removedMany", { count }));
  return Boolean(made);
}

/** The core removes ephemeral instances, and has no forecasts. For the service, it is the same as taking one offline. */
function Loss({ serviceKey, instance }: { serviceKey: ServiceKey; instance: Instance }) {
  return <ForecastNotice {...useForecast(changeAll(serviceKey, [instance], "disable"))} />;
}

/** One request, so that a closed tab does not leave some of the instances as they were. */
function changeAll(key: ServiceKey, changed: readonly Instance[], operation: "enable" | "disable" | "remove") {
  const instances = JSON.stringify(changed.map(({ ip, port, clusterName }) => ({ ip, port, clusterName })));
  return write.post("/nacos/v3/console/ns/instance/batch", { ...key, operation, instances });
}
