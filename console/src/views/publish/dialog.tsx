/** The one dialog for writes: now, in steps or at a time, and with a review where the node asks for one. */

import type { ComponentChildren } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { guardLeaving, open } from "../../address";
import { api } from "../../api/client";
import { keyOf, type Plan } from "../../api/configs";
import { identify, perform, type Picture, type Terms, type Write, write } from "../../api/writes";
import { ActionButton } from "../../components/buttons";
import { toApiError } from "../../components/data";
import { Dialog, showDialog, toast, toastError } from "../../components/dialog";
import { Facts } from "../../components/facts";
import { TextField } from "../../components/fields";
import { mayOverride, refreshSession } from "../../session";
import { ForecastNotice, listDoubts, loadForecast, useForecast } from "../meetings/forecast";
import type { Draft } from "./draft";
import { useTiming } from "./plan";
import { t } from "./texts";

const CHARACTERS_MAX = 512;

type Review = "open" | "draft" | "override";

export interface Question<Result> {
  title: string;
  /** Each dialog that changes something in namespaces must name them. */
  namespace?: string | readonly string[];
  /** It carries the revisions that the user has seen. Undefined: the form is incomplete. */
  write: Write<Result> | undefined;
  /** Text of the button. */
  action?: string;
  isDangerous?: boolean;
  /** A text that the user must type first. For changes that cannot be undone. */
  typed?: string;
  /** A function gets the forecast, and the button waits for that. */
  children?: ComponentChildren | ((picture: Picture) => ComponentChildren);
}

interface WriteProps<Result> extends Question<Result> {
  /** The same change as a rollout. Its page opens afterwards. */
  inSteps?: ((plan: Plan) => Write<{ changeId: string | null }>) | undefined;
  /** The write can be stored for later. */
  hasTime?: boolean;
  hasReason?: boolean;
  /** The reason at first. `onMessage` lets it outlast the dialog. */
  message?: string;
  onMessage?: (message: string) => void;
  /** The children show a warning. The button then has another text and colour, and Cancel has the focus. */
  isRisky?: boolean;
  isDisabled?: boolean;
  /** The user may only look, so it has no buttons. */
  isReadOnly?: boolean;
  /** A button for another write, such as Delete. */
  otherAction?: ComponentChildren;
  isWide?: boolean;
  /** Remarks that go with the write. Like the reason, they have no effect, so typing them does not end the forecast. */
  note?: { comment?: string };
  /** The codes of the objections that the children show. */
  worded?: readonly string[];
  /** Somebody has changed what the children show. Load it again. */
  onOutdated?: () => unknown;
  /** The fields, if they show an existing object. */
  draft?: Draft;
  onDone: (result: Result, picture: Picture) => unknown;
  onClose: () => void;
}

/** The dialog for configurations and values, which have a reason and may have a time. */
export function PublishDialog<Result>(props: WriteProps<Result>) {
  return <WriteDialog hasReason hasTime action={t("publish")} {...props} />;
}

export function WriteDialog<Result>(props: WriteProps<Result>) {
  const { title, namespace, children, typed, inSteps, hasReason, onMessage, draft, onOutdated = draft?.catchUp, onDone, onClose } = props;
  const [changeMessage, setMessage] = useState(props.message ?? "");
  const [entered, setEntered] = useState("");
  /** The namespace for which the node has asked for a review. */
  const [guarded, setGuarded] = useState<string>();
  const [review, setReview] = useState<Review>("open");
  const [news, setNews] = useState<"notMade" | "outdated">();
  const { plan, atMs, lacksTime, fields } = useTiming(Boolean(inSteps), Boolean(props.hasTime), guarded !== undefined);

  const rollout = plan && props.write && inSteps?.(plan);
  const chosen: Write | undefined = lacksTime ? undefined : (rollout ?? props.write);
  const isLater = atMs !== 0 || lacksTime;
  const termsWith = (wanted: Review): Terms => ({
    ...(guarded !== undefined ? { review: isLater && wanted === "override" ? "open" : wanted } : isLater && { review: "scheduled" }),
    ...(isLater && { reviewAt: atMs }),
  });
  const { picture, error, load } = useForecast(chosen, termsWith(review));

  const seen = useRef<{ of: string; state: string }>(undefined);
  useEffect(() => {
    if (error?.needsReview) return setGuarded(error.reason.namespace ?? "*");
    const [of, before] = [identify(props.write), seen.current];
    if (picture) seen.current = { of, state: picture.seen };
    if (picture && before?.of === of && before.state !== picture.seen) setNews("outdated");
    else if (error?.isOutdated && onOutdated) setNews("outdated");
    else return;
    Promise.resolve(onOutdated?.()).catch(toastError);
  }, [picture, error]);

  const send = (wanted: Review) => async () => {
    const terms = termsWith(wanted);
    setReview(wanted);
    const latest = picture?.seen && wanted === review ? picture : (await load(terms)).picture;
    if (!chosen || !latest) return;
    const isNews = listDoubts(latest).some((each) => !listDoubts(picture).includes(each));
    setNews(isNews ? "notMade" : undefined);
    if (isNews) return;
    // Each edit has a new forecast. The fields are compared after the last one, whose `seen` covers the time from then on.
    if (await draft?.catchUp()) return (setNews("outdated"), void (await load(terms)));
    // Another time or another button must not make a later state pass for seen.
    const state = seen.current?.of === identify(props.write) && latest !== picture ? seen.current.state : latest.seen;
    const make = <Made,>(of: Write<Made>) => perform(of, { ...terms, ...props.note, ...(changeMessage && { changeMessage }) }, { ...latest, seen: state });
    try {
      if (rollout) follow("change", (await make(rollout)).changeId ?? "", onClose);
      else if (props.write) await onDone(await make(props.write), latest);
    } catch (thrown) {
      const failure = toApiError(thrown);
      if (failure.isSubmitted) return follow("review", failure.requestId, onClose);
      if (!failure.isRefusal) throw failure;
      const again = await load(terms);
      if (!again.error && !failure.isOutdated && !failure.isObjected) throw failure;
      setNews(again.error ? undefined : failure.isOutdated ? "outdated" : "notMade");
    }
  };

  const isRisky = Boolean(props.isRisky || picture?.objections.length);
  const buttons = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // An objection replaces the button that had the focus, so that Enter does not confirm it unread.
    if (isRisky && document.activeElement === document.body) buttons.current?.querySelector("button")?.focus();
  }, [isRisky]);

  useEffect(() => {
    if (guarded === undefined) return;
    refreshSession().catch(() => undefined); // for the right to override, which the node checks in any case
    // A review needs a reason. A user who is typing is left alone.
    if (document.activeElement?.matches("body, button")) buttons.current?.parentElement?.querySelector("input")?.focus();
  }, [guarded]);

  const needsReason = guarded !== undefined || isLater;
  const canOverride = guarded !== undefined && mayOverride(guarded);
  const isTooLong = [...changeMessage].length > CHARACTERS_MAX;
  const isIncomplete = !chosen || isTooLong || (needsReason && !changeMessage.trim()) || (typed !== undefined && entered !== typed);
  const isBlocked = Boolean(props.isDisabled) || isIncomplete || (typeof children === "function" && !picture && !error);
  const isDisabled = (wanted: Review) => isBlocked || (Boolean(error?.isRefusal) && (wanted === "override") === (review === "override"));
  const action = guarded !== undefined ? t("submit") : isLater ? t("schedule") : plan ? t("start") : (props.action ?? t("save"));
  const type = (text: string) => {
    setMessage(text);
    onMessage?.(text);
  };
  const footer = (
    <div class="publishing">
      {news && <strong role="alert">{t(news)}</strong>}
      {draft && draft.news.length > 0 && <Facts lines={draft.news} />}
      <ForecastNotice
        {...(picture ? { picture } : error && !error.needsReview && { error })}
        worded={props.worded}
        onAbort={async (id, where) => (await abortRollout(id, where)) && load()}
      />
      {!onOutdated && ["outdated", "changed"].includes(error?.reason.code ?? "") && <p class="muted">{t("lookAgain")}</p>}
      {guarded !== undefined && (
        <p class="notice">
          {t("isProtected")} {canOverride && t("overrideHelp")}
        </p>
      )}
      {fields}
      <div class="line">
        {(hasReason || needsReason) && (
          <TextField
            label={t("message")}
            placeholder={t(needsReason ? "why" : "messageHelp")}
            value={changeMessage}
            onInput={type}
            isRequired={needsReason}
            error={isTooLong ? t("messageTooLong", { count: CHARACTERS_MAX }) : undefined}
          />
        )}
        <div class="line" ref={buttons}>
          {(isRisky || !hasReason) && <ActionButton text={t("cancel")} onClick={onClose} />}
          {props.otherAction}
          {canOverride && <ActionButton text={t("override")} kind="danger" isDisabled={isDisabled("override") || isLater} onClick={send("override")} />}
          {guarded !== undefined && <ActionButton text={t("saveDraft")} isDisabled={isDisabled("draft")} onClick={send("draft")} />}
          <ActionButton
            key={isRisky}
            text={isRisky ? t("anyway", { action }) : action}
            kind={isRisky || (props.isDangerous && guarded === undefined) ? "danger" : "primary"}
            isDisabled={isDisabled("open")}
            onClick={send("open")}
          />
        </div>
      </div>
    </div>
  );
  const body = typeof children === "function" ? picture && children(picture) : children;
  return (
    <Dialog title={title} namespace={namespace} isWide={Boolean(props.isWide)} onClose={onClose} actions={!props.isReadOnly && footer} takesEnter={!hasReason}>
      {body}
      {typed !== undefined && <TextField label={t("typeToConfirm", { text: typed })} value={entered} onInput={setEntered} />}
    </Dialog>
  );
}

/** Open the page of a change that is not finished. It has the draft of the user, so nothing is lost. */
function follow(path: string, id: string | number, close: () => void): void {
  close();
  guardLeaving(async () => true)();
  open(path, { id });
}

/** Ask before a write that has no form. Return its result, or undefined if it was not made. */
export function confirmWrite<Result>(question: Question<Result>): Promise<{ result: Result } | undefined> {
  return showDialog((end) => <WriteDialog {...question} onDone={(result) => end({ result })} onClose={() => end(undefined)} />);
}

/** Make a write without a question, unless the node has something to say about it. */
export async function writeAtOnce<Result>(question: Question<Result> & { write: Write<Result> }) {
  const { picture } = await loadForecast(question.write, {});
  return picture && !listDoubts(picture).length ? { result: await perform(question.write, {}, picture) } : confirmWrite(question);
}

/** Return whether the user has aborted it. An undo would also take it back if it has finished meanwhile. */
export async function abortRollout(id: string, namespace: string): Promise<boolean> {
  const running = await api.get("/nacos/v3/console/cs/rollout/list", { namespaceId: "*" });
  const rollout = running.find((each) => each.changeId === id && !each.endTime);
  if (!rollout) throw new Error(t("hasEnded", { id }));
  const abort = write.post("/nacos/v3/console/cs/rollout/abort", { ...keyOf(rollout), id: rollout.id });
  const made = await confirmWrite({ title: t("abortTitle", { id }), namespace, write: abort, action: t("abort"), isDangerous: true, children: t("abortText") });
  if (made) toast(t("aborted", { id }));
  return Boolean(made);
}
