/** The question before an import, with the open changes and gray releases that it meets. */

import type { Publishing } from "../../api/configs";
import { type Forecast, foreseeApply } from "../../api/forecasts";
import { ActionButton } from "../../components/buttons";
import { Dialog } from "../../components/dialog";
import { findProtected } from "../../session";
import { isOfMeeting, useForecast } from "../meetings/forecast";
import type { Preview } from "./archives";
import { t } from "./texts";

/** An archive may have more configurations than one apply. */
const FORESEEN_COUNT_MAX = 1000;
/** The preview has no contents of new configurations, nor of the last ones of a large archive. This one keeps no key. */
const UNKNOWN_CONTENT = "?";

interface ConfirmationProps {
  title: string;
  namespaceId: string;
  written: Preview["configs"];
  /** Why the node would refuse the whole import. */
  refusal: string;
  onImport: (force: string | undefined) => Promise<void>;
  onClose: () => void;
}

export function ImportConfirmation({ title, namespaceId, written, refusal, onImport, onClose }: ConfirmationProps) {
  const publish = written.map(({ groupName, dataId, content }) => ({ namespaceId, groupName, dataId, content: content ?? UNKNOWN_CONTENT, revision: "" }));
  const how: Publishing = { terms: { changeMessage: "", ...(findProtected(publish).length > 0 && { review: "open" }) }, plan: undefined };
  const foresee = async (chosen: Publishing): Promise<Forecast> => {
    const parts: Forecast[] = [{ refusal }];
    for (let first = 0; first < publish.length; first += FORESEEN_COUNT_MAX) {
      parts.push(await foreseeApply({ publish: publish.slice(first, first + FORESEEN_COUNT_MAX) }, chosen));
    }
    // The import itself objects to its contents.
    const objections = parts.flatMap((each) => each.objections ?? []).filter(isOfMeeting);
    return { meetings: parts.flatMap((each) => each.meetings ?? []), objections, refusal: parts.find((each) => each.refusal)?.refusal ?? "" };
  };
  const forecast = useForecast(foresee, how, []);
  const confirm = async () => {
    const confirmed = await forecast.confirm(how);
    if (confirmed) await onImport(confirmed.terms.force);
  };
  const newCount = written.filter((each) => each.state === "new").length;
  return (
    <Dialog
      title={title}
      namespace={namespaceId}
      onClose={onClose}
      actions={
        <>
          <ActionButton text={t("cancel")} onClick={onClose} />
          <ActionButton text={t("import")} kind="primary" onClick={confirm} />
        </>
      }
    >
      <p>{t("importText", { count: newCount, replaced: written.length - newCount })}</p>
      {forecast.notice}
    </Dialog>
  );
}
