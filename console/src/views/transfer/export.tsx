import { useState } from "preact/hooks";
import { namespace, privateValue, queryValue, setQuery, ticketFor } from "../../address";
import { api } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Failure, useData } from "../../components/data";
import { Checkbox, SearchField } from "../../components/fields";
import { EXPORTED_MAX, exportConfigs, findIds } from "./archives";
import { t } from "./texts";

/** Download the configurations that match the filters. The list of configurations links here with its own. */
export function Export() {
  const filters = {
    namespaceId: namespace(),
    dataId: queryValue("name"),
    groupName: queryValue("group"),
    content: privateValue("content"),
    tag: queryValue("tag"),
    appName: queryValue("application"),
    type: queryValue("type"),
  };
  const { namespaceId, ...narrowing } = filters;
  const isAll = !Object.values(narrowing).some(Boolean);
  const found = useData(
    (signal) => api.search("/nacos/v3/console/cs/config/search", { ...filters, pageSize: 1 }, signal),
    Object.values(filters),
  );
  const count = found.error ? undefined : found.data?.totalCount;
  const isTooMany = !isAll && count !== undefined && count > EXPORTED_MAX;
  const [isFinished, setIsFinished] = useState(false);
  const download = async () => exportConfigs(isAll ? { namespaceId } : { ids: (await findIds(filters)).join() }, isFinished);
  const filter = (name: string) => (value: string) => setQuery({ [name]: value });
  return (
    <section class="transfer" aria-labelledby="export">
      <h2 id="export">{t("export")}</h2>
      <div class="filters">
        <SearchField label={t("name")} value={filters.dataId} onSearch={filter("name")} />
        <SearchField label={t("group")} value={filters.groupName} onSearch={filter("group")} />
        <SearchField label={t("content")} value={filters.content} onSearch={(text) => filter("content")(ticketFor(text))} />
        <SearchField label={t("tag")} value={filters.tag} onSearch={filter("tag")} />
        <SearchField label={t("application")} value={filters.appName} onSearch={filter("application")} />
        <ActionButton
          text={count === undefined ? t("export") : count === 1 ? t("exportOne") : t("exportMany", { count })}
          icon="download"
          isDisabled={!count || isTooMany}
          onClick={download}
        />
      </div>
      <Checkbox label={t("finished")} isChecked={isFinished} onChange={setIsFinished} />
      {isFinished && <p class="notice">{t("finishedText")}</p>}
      {found.error && <Failure error={found.error} retry={found.reload} />}
      {isTooMany && <p class="notice">{t("tooMany", { count: EXPORTED_MAX })}</p>}
    </section>
  );
}
