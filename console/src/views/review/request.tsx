/** One request with its difference. It is never updated unasked, because an approval is for the shown revision. */

import { useState } from "preact/hooks";
import { href, open } from "../../address";
import { api, type Data } from "../../api/client";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { Dialog } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { NamespaceTag } from "../../components/namespace";
import { fullTime } from "../../components/time";
import { isAdministrator, may, session } from "../../session";
import { kindName } from "../ai/resources";
import { withAction } from "../audit/names";
import { HiddenNotice } from "../gray/notice";
import { TimeField } from "../publish/time_field";
import { t } from "./texts";

const PATH = "/nacos/v3/console/review/request";

type Shown = Data<typeof PATH>;
type Request = Shown["request"];
type Step = "approve" | "reject" | "withdraw" | "schedule";

const TONES = { "draft": "", "open": "", "scheduled": "good", "applied": "good", "rejected": "bad", "withdrawn": "" };
const ACTIONS = {
  publish: "publish",
  remove: "remove",
  describe: "describe",
  rollback: "rollback",
  "gray.publish": "grayPublish",
  "gray.remove": "grayRemove",
  "gray.promote": "grayPromote",
  "ai.change": "resource",
  "value.set": "valueSet",
  "value.remove": "valueRemove",
  "value.fill": "valueFill",
} as const;
/** Characters that are invisible, or change the direction of the text around them. */
const UNSEEN = /[^\P{C}\t]|[\u2028\u2029]/gu;

function State({ request: { state, isStale } }: { request: Request }) {
  return <span class={`tag ${isStale ? "warn" : TONES[state]}`}>{t(isStale ? "stale" : state)}</span>;
}

export function RequestView({ id }: { id: number }) {
  return (
    <div class="view review">
      <RequestDifferences id={id} hasSummary />
    </div>
  );
}

export function RequestDifferences({ id, hasSummary = false }: { id: number; hasSummary?: boolean }) {
  const [reveal, setReveal] = useState(false);
  const shown = useData((signal) => api.get(PATH, { id, reveal }, signal), [reveal]);
  return (
    <Show of={shown}>
      {(data) => (
        <>
          {hasSummary && <Summary shown={data} reload={shown.reload} />}
          {data.request.namespaces.every((each) => may("r", "config", each)) && (
            <p class="review-secrets">
              <ActionButton text={t(reveal ? "hide" : "reveal")} icon="key" onClick={() => setReveal(!reveal)} />
              {reveal && data.changes.some((each) => each.action === "value.set") && <span class="muted">{t("valuesStayHidden")}</span>}
            </p>
          )}
          {data.changes.map((each, number) => (
            <Change key={number} change={each} />
          ))}
        </>
      )}
    </Show>
  );
}

function Summary({ shown: { request, changes, notes, whyNotReviewer }, reload }: { shown: Shown; reload: () => void }) {
  const [step, setStep] = useState<Step>();
  const { id, state, isStale } = request;
  const isOwn = request.author === session.value?.username;
  const isPending = ["draft", "open", "scheduled"].includes(state);
  const isOfResource = changes.some((each) => each.resourceType);
  const revise = (fields: { renew?: boolean; draft?: boolean }) => api.put(PATH, { id, ...fields }).then(reload);
  const facts = [
    [t("author"), request.author],
    [t("revision"), String(request.revision)],
    [t("changed"), fullTime(request.modifyTime)],
    [t("time"), request.scheduledTime ? fullTime(request.scheduledTime) : ""],
    [t("reviewer"), request.reviewer],
    [t("comment"), request.comment],
    ...notes.map((each) => [t("also"), withAction(each)]),
  ];
  const close = () => {
    setStep(undefined);
    reload();
  };
  return (
    <>
      <header>
        <h1>
          <a href={href("changes")}>{t("title")}</a> / {request.changeId}
        </h1>
        <State request={request} />
        <span class="space" />
        {state === "applied" && (
          <a class="button" href={href("change", { id: request.changeId })}>
            {t("toChange")}
          </a>
        )}
        {isPending && (isOwn || isAdministrator()) && <ActionButton text={t("withdraw")} onClick={() => setStep("withdraw")} />}
        {isPending && isOwn && <ActionButton text={t("schedule")} icon="clock" onClick={() => setStep("schedule")} />}
        {isOwn && isStale && !isOfResource && <ActionButton text={t("renew")} kind="primary" onClick={() => revise({ renew: true })} />}
        {isOwn && state === "draft" && <ActionButton text={t("submit")} kind="primary" onClick={() => revise({ draft: false })} />}
        {isPending && state !== "draft" && !whyNotReviewer && <ActionButton text={t("reject")} onClick={() => setStep("reject")} />}
        {state === "open" && !whyNotReviewer && (
          <ActionButton text={t("approve")} icon="check" kind="primary" isDisabled={isStale} onClick={() => setStep("approve")} />
        )}
      </header>
      <p class="review-message">{request.message}</p>
      {isStale && <div class="notice">{t(isOfResource ? "staleResourceText" : "staleText", { author: request.author })}</div>}
      {state === "open" && whyNotReviewer && !isStale && (
        <p class="muted">{isOwn ? t("waits") : t("notReviewer", { why: whyNotReviewer })}</p>
      )}
      <Releases changes={changes} />
      <dl class="review-facts">
        {facts.filter(([, text]) => text).map(([name, text]) => [<dt>{name}</dt>, <dd>{text}</dd>])}
      </dl>
      {step && <StepDialog step={step} request={request} onClose={close} />}
    </>
  );
}

function Releases({ changes }: Pick<Shown, "changes">) {
  return <HiddenNotice changes={changes.map((each) => ({ ...each, releases: each.runningReleases, isRemoval: !each.remains }))} />;
}

/** A gray release may have begun since the page was loaded. */
function LatestReleases({ id }: { id: number }) {
  const latest = useData((signal) => api.get(PATH, { id }, signal), [id]);
  return latest.isLoading ? null : <Show of={latest}>{({ changes }) => <Releases changes={changes} />}</Show>;
}

function StepDialog({ step, request, onClose }: { step: Step; request: Request; onClose: () => void }) {
  const [comment, setComment] = useState("");
  const [atMs, setAtMs] = useState(0);
  const { id, revision, scheduledTime } = request;
  const finish = async () => {
    if (step === "schedule") await api.put(PATH, { id, scheduledTime: atMs });
    else if (step === "approve") await api.post(`${PATH}/approve`, { id, revision, comment });
    else await api.post(`${PATH}/${step}`, { id, comment });
    if (step === "withdraw" && request.state === "draft") open("changes"); // it is deleted
    else onClose();
  };
  const effect = scheduledTime > Date.now() ? t("approveLater", { time: fullTime(scheduledTime) }) : t("approveNow");
  return (
    <Dialog
      title={`${t(step)} ${request.changeId}`}
      namespace={request.namespaces}
      onClose={onClose}
      actions={<ActionButton text={t(step)} kind="primary" isDisabled={Number.isNaN(atMs)} onClick={finish} />}
    >
      {step === "approve" && <p>{effect}</p>}
      {step === "approve" && <LatestReleases id={id} />}
      {step === "schedule" && request.state === "scheduled" && <p>{t("scheduleText")}</p>}
      {step === "schedule" && <TimeField help={t("timeHelp")} onInput={setAtMs} />}
      {step !== "schedule" && <TextField label={t("comment")} value={comment} onInput={setComment} />}
    </Dialog>
  );
}

function Change({ change }: { change: Shown["changes"][number] }) {
  const place = change.resourceType ? kindName(change.resourceType) : change.groupName;
  const name = place ? `${place} / ${change.dataId}` : change.dataId; // values have no group
  return (
    <section class="review-change">
      <header>
        <NamespaceTag id={change.namespaceId} />
        <h2>{name}</h2>
        <span class="tag">{[t(ACTIONS[change.action]), change.grayName].join(" ").trim()}</span>
        {change.existed !== change.remains && <span class={change.remains ? "tag good" : "tag bad"}>{t(change.remains ? "new" : "removed")}</span>}
      </header>
      <Patch change={change} />
    </section>
  );
}

/** The changed attributes and lines of an item, for an element with the class `review-change`. */
export function Patch({ change }: { change: Shown["changes"][number] }) {
  const lines = [
    ...change.fields.flatMap(({ name, before, after }) => [before && `-[${name}] ${before}`, after && `+[${name}] ${after}`]),
    ...change.difference.split("\n").slice(change.resourceType ? 0 : 2), // a resource has several files, so their names stay
  ].filter(Boolean);
  return <PatchLines lines={lines} />;
}

/** The lines of a unified difference. */
export function PatchLines({ lines }: { lines: readonly string[] }) {
  const kind = (line: string) => ({ "+": "added", "-": "removed", " ": "" })[line.charAt(0)] ?? "muted";
  if (!lines.length) return null;
  return (
    <pre>
      {lines.map((line, number) => (
        <span key={number} class={kind(line)}>
          {line.replace(UNSEEN, (found) => (found === "\r" ? "␍" : `<U+${found.codePointAt(0)?.toString(16).toUpperCase()}>`))}
        </span>
      ))}
    </pre>
  );
}
