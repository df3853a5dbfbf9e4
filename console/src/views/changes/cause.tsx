/** Opens the change that has caused the trouble of a configuration. Without one, it opens the clients. */

import { namespace, queryValue, redirect } from "../../address";
import { api } from "../../api/client";
import { Show, useData } from "../../components/data";
import { findCause } from "./trouble";

export default function Cause() {
  const [group, name] = [queryValue("group"), queryValue("name")];
  const key = { namespaceId: namespace(), groupName: group, dataId: name };
  const found = useData(async (signal) => {
    const cause = await findCause(key, await api.get("/nacos/v3/console/cs/config/delivery", key, signal), signal);
    if (cause) redirect("change", { id: cause.changeId });
    else redirect("receivers", { group, name });
  }, []);
  return <Show of={found}>{() => null}</Show>;
}
