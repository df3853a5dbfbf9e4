/** One request with its difference. The page follows it. An approval is for the revision at which its dialog has opened. */

import { useEffect, useState } from "preact/hooks";
import { href, open } from "../../address";
import { api, type Data } from "../../api/client";
import { write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { Show, useData } from "../../components/data";
import { type Fact, Facts } from "../../components/facts";
import { TextField } from "../../components/fields";
import { NamespaceTag } from "../../components/namespace";
import { formatDuration, fullTime } from "../../components/time";
import { isAdministrator, may, session } from "../../session";
import { kindName } from "../ai/resources";
import { withAction } from "../audit/names";
import { CHANGE } from "../changes/changes";
import { State } from "../changes/tags";
import { ContentNotice } from "../configs/notices";
import { HiddenNotice } from "../gray/notice";
import { ForecastNotice, useForecast } from "../meetings/forecast";
import { WriteDialog, writeAtOnce } from "../publish/dialog";
import { TimeField } from "../publish/time_field";
import { t } from "./texts";

const PATH = "/nacos/v3/console/review/request";

type Shown = Data<typeof PATH>;
type Request = Shown["request"];
type Step = "approve" | "reject" | "withdraw" | "schedule";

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

function Summary({ shown: { request, changes, notes, whyNotReviewer, plan }, reload }: { shown: Shown; reload: () => void }) {
  const change = useData((signal) => api.get(CHANGE, { id: request.changeId }, signal), [request], { refreshSeconds: 2 }).data?.change;
  const [step, setStep] = useState<Step>();
  const { id, state, isStale, revision } = request;
  const isOwn = request.author === session.value?.username;
  const isPending = ["draft", "open", "scheduled"].includes(state);
  const isBehind = change && isPending && (change.state !== state || change.isStale !== isStale || change.revision !== revision);
  useEffect(() => void (isBehind && reload()), [change?.state, change?.isStale, change?.revision]);
  const [firstRevision] = useState(revision);
  const isOfResource = changes.some((each) => each.resourceType);
  const revising = (fields: { renew?: boolean; draft?: boolean }) => write.put(PATH, { id, revision: request.revision, ...fields });
  const revise = (action: string, fields: Parameters<typeof revising>[0]) =>
    writeAtOnce({ title: `${action} ${request.changeId}`, namespace: request.namespaces, action, write: revising(fields) }).then(reload);
  const mayRenew = isOwn && isStale && !isOfResource;
  const renewal = useForecast(mayRenew ? revising({ renew: true }) : undefined);
  const facts: Fact[] = [
    [t("author"), request.author],
    [t("revision"), String(request.revision)],
    [t("changed"), fullTime(request.modifyTime)],
    [t("time"), request.scheduledTime ? fullTime(request.scheduledTime) : ""],
    [t("reviewer"), request.reviewer],
    [t("comment"), request.comment],
    [t("inSteps"), plan && t("plan", { steps: plan.steps.join(", "), pause: formatDuration(plan.pauseSeconds), tolerance: plan.tolerancePercent })],
    [t("checks"), plan?.checks.join(", ")],
    ...notes.filter((each) => isPending && !each.startsWith("rollout.")).map((each): Fact => [t("also"), withAction(each)]),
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
        {change && <State change={change} showsDone />}
        <span class="space" />
        {state === "applied" && (
          <a class="button" href={href("change", { id: request.changeId })}>
            {t("toChange")}
          </a>
        )}
        {isPending && (isOwn || isAdministrator()) && <ActionButton text={t("withdraw")} onClick={() => setStep("withdraw")} />}
        {isPending && isOwn && <ActionButton text={t("schedule")} icon="clock" onClick={() => setStep("schedule")} />}
        {mayRenew && <ActionButton text={t("renew")} kind="primary" isDisabled={!renewal.picture} onClick={() => revise(t("renew"), { renew: true })} />}
        {isOwn && state === "draft" && <ActionButton text={t("submit")} kind="primary" onClick={() => revise(t("submit"), { draft: false })} />}
        {isPending && state !== "draft" && !whyNotReviewer && <ActionButton text={t("reject")} onClick={() => setStep("reject")} />}
        {state === "open" && !whyNotReviewer && (
          <ActionButton text={t("approve")} icon="check" kind="primary" isDisabled={isStale} onClick={() => setStep("approve")} />
        )}
      </header>
      <p class="review-message">{request.message}</p>
      {isPending && !isOwn && revision !== firstRevision && <ContentNotice error={t("revised", { author: request.author, revision })} />}
      {renewal.error && <ForecastNotice error={renewal.error} />}
      {isStale && !renewal.error && <div class="notice">{t(isOfResource ? "staleResourceText" : "staleText", { author: request.author })}</div>}
      {state === "open" && whyNotReviewer && !isStale && (
        <p class="muted">{isOwn ? t("waits") : t("notReviewer", { why: whyNotReviewer })}</p>
      )}
      <Releases changes={changes} />
      <Facts lines={facts} />
      {step && <StepDialog step={step} request={request} hasSteps={Boolean(plan)} onClose={close} />}
    </>
  );
}

function Releases({ changes }: Pick<Shown, "changes">) {
  return <HiddenNotice changes={changes.map((each) => ({ ...each, releases: each.runningReleases, isRemoval: !each.remains }))} />;
}

function StepDialog({ step, request, hasSteps, onClose }: { step: Step; request: Request; hasSteps: boolean; onClose: () => void }) {
  const [comment, setComment] = useState("");
  const [atMs, setAtMs] = useState(0);
  const [{ id, revision, scheduledTime, state, reviewer }] = useState(request); // the page behind the dialog is updated
  const isUnreviewed = state === "scheduled" && !reviewer;
  const lacksTime = Number.isNaN(atMs) || (isUnreviewed && !atMs);
  const timing = lacksTime ? undefined : write.put(PATH, { id, revision, scheduledTime: atMs });
  const effect = scheduledTime > Date.now() ? t(hasSteps ? "stepsLater" : "approveLater", { time: fullTime(scheduledTime) }) : t(hasSteps ? "stepsNow" : "approveNow");
  return (
    <WriteDialog
      title={`${t(step)} ${request.changeId}`}
      namespace={request.namespaces}
      write={step === "schedule" ? timing : write.post(`${PATH}/${step}`, { id, revision })}
      note={step === "schedule" ? {} : { comment }}
      action={t(step)}
      onDone={() => (step === "withdraw" && state === "draft" ? open("changes") : onClose())} // a draft is deleted
      onClose={onClose}
    >
      {step === "approve" && <p>{effect}</p>}
      {step === "schedule" && state === "scheduled" && !isUnreviewed && <p>{t("scheduleText")}</p>}
      {step === "schedule" && <TimeField help={t(isUnreviewed ? "timeZone" : "timeHelp")} onInput={setAtMs} />}
      {step !== "schedule" && <TextField label={t("comment")} value={comment} onInput={setComment} />}
    </WriteDialog>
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
          {line.startsWith("\\") ? t("noLineEnd") : line.replace(UNSEEN, (found) => (found === "\r" ? "␍" : `<U+${found.codePointAt(0)?.toString(16).toUpperCase()}>`))}
        </span>
      ))}
    </pre>
  );
}
