/** The page of one service: its instances, clusters and subscribers. It stays current. */

import { useRef, useState } from "preact/hooks";
import { namespace, open, queryValue } from "../../address";
import { api } from "../../api/client";
import { checked } from "../../api/shapes";
import { ActionButton, CopyButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { confirm, toast } from "../../components/dialog";
import { Icon } from "../../components/icons";
import { currentTab, Tabs } from "../../components/tabs";
import { may } from "../../session";
import { ClusterTable } from "./clusters";
import { ServiceForm, type ServiceDetail } from "./form";
import { isServing, ServingTag } from "./health";
import { InstanceTable } from "./instances";
import { RegisterForm } from "./register";
import { SubscriberTable } from "./subscribers";
import { t } from "./texts";
import { areInstances, type Instance, type ServiceKey } from "./types";

const DETAIL_SECONDS = 10;
const INSTANCES_SECONDS = 3;

export default function ServicePage() {
  const key = {
    namespaceId: namespace(),
    groupName: queryValue("group", "DEFAULT_GROUP"),
    serviceName: queryValue("name"),
  };
  const inputs = Object.values(key);
  const service = useData((signal) => api.get("/nacos/v3/console/ns/service", key, signal), inputs, {
    refreshSeconds: DETAIL_SECONDS,
  });
  const instances = useInstances(key);
  return (
    <Show of={service}>
      {(detail) => (
        <Show of={instances}>
          {(all) => (
            <Service
              key={inputs.join("\n")}
              service={detail}
              serviceKey={key}
              instances={all}
              reload={() => {
                service.reload();
                instances.reload();
              }}
            />
          )}
        </Show>
      )}
    </Show>
  );
}

/** Load all instances, and again only if they have changed: there may be thousands. */
function useInstances(key: ServiceKey) {
  const name = Object.values(key).join("\n");
  const known = useRef<{ name: string; digest: string; instances: Instance[] } | undefined>(undefined);
  return useData(
    async (signal) => {
      const before = known.current?.name === name ? known.current : undefined;
      const found = await api.get("/nacos/v3/console/ns/instance/all", { ...key, digest: before?.digest ?? "" }, signal);
      if (before && !found.instances) return before.instances;
      const instances = checked(areInstances, found.instances ?? []);
      known.current = { name, digest: found.digest, instances };
      return instances;
    },
    [name],
    { refreshSeconds: INSTANCES_SECONDS },
  );
}

interface ServiceProps {
  service: ServiceDetail;
  serviceKey: ServiceKey;
  instances: readonly Instance[];
  reload: () => void;
}

function Service({ service, serviceKey, instances, reload }: ServiceProps) {
  const [shown, setShown] = useState<"settings" | "register">();
  const servingCount = instances.filter(isServing).length;
  const online = instances.filter((each) => each.enabled); // clients never get the others
  const healthyCount = online.filter((each) => each.healthy).length;
  const threshold = service.protectThreshold;
  const isProtected = threshold > 0 && healthyCount < online.length && healthyCount / online.length <= threshold;
  const mayWrite = may("w", "naming");
  const tabs = [
    { name: "instances", text: t("instances"), count: instances.length },
    { name: "clusters", text: t("clusters"), count: Object.keys(service.clusterMap).length },
    { name: "subscribers", text: t("subscribers") },
  ];
  const tab = currentTab(tabs);

  const remove = async () => {
    const question = {
      title: t("removeService", { name: service.serviceName }),
      namespace: serviceKey.namespaceId,
      text: t("removeServiceText"),
      action: t("remove"),
      isDangerous: true,
    };
    if (!(await confirm(question))) return;
    await api.delete("/nacos/v3/console/ns/service", serviceKey);
    toast(t("removed", { name: service.serviceName }));
    open("services");
  };

  return (
    <div class="view">
      <header>
        <h1>{service.serviceName}</h1>
        <CopyButton text={service.serviceName} />
        <span class="muted">{service.groupName}</span>
        <ServingTag count={instances.length} servingCount={servingCount} />
        <span class="space" />
        {mayWrite && (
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
      <Tabs label={t("parts")} tabs={tabs} />
      {tab === "instances" && <InstanceTable serviceKey={serviceKey} instances={instances} reload={reload} />}
      {tab === "clusters" && <ClusterTable service={service} serviceKey={serviceKey} instances={instances} reload={reload} />}
      {tab === "subscribers" && <SubscriberTable serviceKey={serviceKey} />}
      {shown === "settings" && <ServiceForm service={service} onClose={() => setShown(undefined)} onSaved={reload} />}
      {shown === "register" && (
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
