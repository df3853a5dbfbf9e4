/** The page of one service: its instances, timeline, configurations, map, clusters and subscribers. It stays current. */

import { useMemo, useRef, useState } from "preact/hooks";
import { namespace, open, queryValue } from "../../address";
import { ApiError, api } from "../../api/client";
import { checked } from "../../api/shapes";
import { write } from "../../api/writes";
import { ActionButton, CopyButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { toast } from "../../components/dialog";
import { Icon } from "../../components/icons";
import { Lazy } from "../../components/lazy";
import { currentTab, Tabs } from "../../components/tabs";
import { may } from "../../session";
import { confirmWrite } from "../publish/dialog";
import { Timeline } from "../timeline/timeline";
import { ClusterTable } from "./clusters";
import { ATTENTION, ConditionTag } from "./condition";
import { ConfigTable } from "./configs";
import { ServiceForm, type ServiceDetail } from "./form";
import { countServing, ServingTag } from "./health";
import { InstanceTable } from "./instances";
import { NearestButton } from "./nearest";
import { RegisterForm } from "./register";
import { loadWeights, ShareButton, ShareNotices } from "./share";
import { SubscriberTable } from "./subscribers";
import { t } from "./texts";
import { addressOf, areInstances, type Instance, keyOf, type ServiceKey } from "./types";

const DETAIL_SECONDS = 10;
const INSTANCES_SECONDS = 3;
const SERVICE_ABSENT = 21008;

const loadMap = () => import("../map/map");

export default function ServicePage() {
  const key = {
    namespaceId: namespace(),
    groupName: queryValue("group", "DEFAULT_GROUP"),
    serviceName: queryValue("name"),
  };
  return <Page key={Object.values(key).join("\n")} serviceKey={key} />;
}

function Page({ serviceKey }: { serviceKey: ServiceKey }) {
  const service = useData((signal) => loadService(serviceKey, signal), [], { refreshSeconds: DETAIL_SECONDS });
  const instances = useInstances(serviceKey);
  const reload = () => {
    service.reload();
    instances.reload();
  };
  return (
    <Show of={service}>
      {(detail) => <Show of={instances}>{(all) => <Service service={detail} serviceKey={serviceKey} instances={all} reload={reload} />}</Show>}
    </Show>
  );
}

/** `count` is null if the service does not exist. */
function Tags({ serviceKey: key, count, servingCount }: { serviceKey: ServiceKey; count: number | null; servingCount: number }) {
  const found = useData((signal) => api.get(ATTENTION, { name: key.serviceName }, signal), [servingCount], { refreshSeconds: DETAIL_SECONDS });
  const own = [...(found.data?.services ?? []), ...(found.data?.smallLosses ?? [])].find((each) => each.namespaceId === key.namespaceId && each.groupName === key.groupName);
  return (
    <>
      <ConditionTag state={own?.state} />
      {count === null ? (
        <span class="tag warn">{t("absent")}</span>
      ) : (
        <ServingTag count={count} servingCount={servingCount} lostCount={own?.lostCount ?? 0} />
      )}
    </>
  );
}

/** Return null if the service does not exist. It may still have a history and callers. */
async function loadService(key: ServiceKey, signal: AbortSignal): Promise<ServiceDetail | null> {
  try {
    return await api.get("/nacos/v3/console/ns/service", key, signal);
  } catch (error) {
    if (error instanceof ApiError && error.code === SERVICE_ABSENT) return null;
    throw error;
  }
}

/** Load all instances, and again only if they have changed: there may be thousands. */
function useInstances(key: ServiceKey) {
  const known = useRef<{ digest: string; instances: Instance[] } | undefined>(undefined);
  return useData(
    async (signal) => {
      const before = known.current;
      const found = await api.get("/nacos/v3/console/ns/instance/all", { ...key, digest: before?.digest ?? "" }, signal);
      if (before && !found.instances) return before.instances;
      const instances = checked(areInstances, found.instances ?? []);
      known.current = { digest: found.digest, instances };
      return instances;
    },
    [],
    { refreshSeconds: INSTANCES_SECONDS },
  );
}

interface ServiceProps {
  service: ServiceDetail | null;
  serviceKey: ServiceKey;
  instances: readonly Instance[];
  reload: () => void;
}

function Service({ service, serviceKey, instances: stored, reload }: ServiceProps) {
  const found = useData((signal) => loadWeights(serviceKey, signal), [stored], { refreshSeconds: DETAIL_SECONDS });
  const weights = found.data;
  const instances = useMemo(() => {
    const withheld = new Set(weights?.instances.filter((each) => each.isWithheld).map((each) => `${addressOf(each)}/${each.cluster}`));
    return withheld.size ? stored.map((each) => ({ ...each, isWithheld: withheld.has(keyOf(each)) })) : stored;
  }, [stored, weights]);
  const [shown, setShown] = useState<"settings" | "register">();
  const servingCount = countServing(instances);
  const online = instances.filter((each) => each.enabled); // clients never get the others
  const healthyCount = online.filter((each) => each.healthy).length;
  const threshold = service?.protectThreshold ?? 0;
  const isProtected = threshold > 0 && healthyCount < online.length && healthyCount / online.length <= threshold;
  const mayWrite = may("w", "naming");
  const { serviceName, groupName } = serviceKey;
  const tabs = [
    ...(service ? [{ name: "instances", text: t("instances"), count: instances.length }] : []),
    { name: "timeline", text: t("timeline") },
    { name: "configs", text: t("configs") },
    { name: "map", text: t("map") },
    ...(service ? [{ name: "clusters", text: t("clusters"), count: Object.keys(service.clusterMap).length }] : []),
    { name: "subscribers", text: t("subscribers") },
  ];
  const tab = currentTab(tabs);

  const remove = async () => {
    const question = { title: t("removeService", { name: serviceName }), children: t("removeServiceText"), action: t("remove"), isDangerous: true };
    const removal = write.delete("/nacos/v3/console/ns/service", serviceKey);
    if (!(await confirmWrite({ ...question, namespace: serviceKey.namespaceId, write: removal }))) return;
    toast(t("removed", { name: serviceName }));
    open("services");
  };

  return (
    <div class="view service">
      <header>
        <h1>{serviceName}</h1>
        <CopyButton text={serviceName} />
        <span class="muted">{groupName}</span>
        <Tags serviceKey={serviceKey} count={service && instances.length} servingCount={servingCount} />
        <span class="space" />
        {weights && <ShareButton serviceKey={serviceKey} share={weights.share} onSaved={found.reload} />}
        <NearestButton scope={serviceKey} />
        {mayWrite && service && (
          <>
            {!instances.length && <ActionButton text={t("remove")} icon="trash" onClick={remove} />}
            <button type="button" onClick={() => setShown("settings")}>
              <Icon name="edit" />
              {t("settings")}
            </button>
            <button type="button" class="primary" onClick={() => setShown("register")}>
              <Icon name="add" />
              {t("register")}
            </button>
          </>
        )}
      </header>
      {isProtected && <p class="notice">{t("protectedNow", { percent: Math.round(threshold * 100) })}</p>}
      {weights && <ShareNotices weights={weights} />}
      <Tabs label={t("parts")} tabs={tabs} />
      {tab === "instances" && <InstanceTable serviceKey={serviceKey} instances={instances} weights={weights} reload={reload} />}
      {tab === "timeline" && <Timeline serviceKey={serviceKey} instances={instances} />}
      {tab === "configs" && <ConfigTable serviceKey={serviceKey} />}
      {tab === "map" && <Lazy load={loadMap} props={{ serviceKey }} />}
      {tab === "clusters" && service && <ClusterTable service={service} serviceKey={serviceKey} instances={instances} reload={reload} />}
      {tab === "subscribers" && <SubscriberTable serviceKey={serviceKey} />}
      {shown === "settings" && service && <ServiceForm service={service} onClose={() => setShown(undefined)} onSaved={reload} />}
      {shown === "register" && service && (
        <RegisterForm
          serviceKey={serviceKey}
          isEphemeral={service.ephemeral}
          onClose={() => setShown(undefined)}
          onSaved={reload}
        />
      )}
    </div>
  );
}
