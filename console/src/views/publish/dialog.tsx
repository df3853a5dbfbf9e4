/** The one dialog for publishing: now, in steps or at a time, and with a review where the user needs one. */

import type { ComponentChildren } from "preact";
import { useEffect, useId, useRef, useState } from "preact/hooks";
import { guardLeaving, open } from "../../address";
import { ApiError } from "../../api/client";
import type { Plan, Publishing, Terms } from "../../api/configs";
import type { Foresee } from "../../api/forecasts";
import { ActionButton } from "../../components/buttons";
import { Dialog } from "../../components/dialog";
import { TextField } from "../../components/fields";
import { findProtected, mayOverride, type Place, refreshSession } from "../../session";
import { useForecast } from "../meetings/forecast";
import { FIRST_PLAN, PlanFields } from "./plan";
import { t } from "./texts";
import { TimeField } from "./time_field";

const CHARACTERS_MAX = 512;

type When = "now" | "inSteps" | "atTime";

interface PublishProps {
  title: string;
  /** The configurations that change. They decide whether a review is needed. */
  places: readonly Place[];
  /** Further namespaces to name. */
  namespaces?: readonly string[];
  /** The node has refused the write already, because it needs a review. */
  isRefused?: boolean;
  /** Text of the button that makes the change now. */
  action?: string;
  /** The dialog shows a warning. The button then has another text and colour, and Cancel has the focus. */
  isRisky?: boolean;
  isDangerous?: boolean;
  isDisabled?: boolean;
  isWide?: boolean;
  /** `onPublish` can start a rollout. */
  hasSteps?: boolean;
  /** The write can be stored for later. */
  hasTime?: boolean;
  /** The reason at first. `onMessage` lets it outlast the dialog. */
  message?: string;
  onMessage?: (message: string) => void;
  /** The codes of the objections that the children show. The button confirms them. */
  worded?: readonly string[];
  /** Ask the node for the objections and the meetings of the write. The dialog shows them before it writes. */
  foresee?: Foresee | undefined;
  /** The parts of the write that the user can edit in the dialog. */
  inputs?: readonly unknown[];
  /** Make one write. If it has started a rollout, return that. */
  onPublish: (how: Publishing) => Promise<{ changeId: string | null } | void>;
  onClose: () => void;
  children?: ComponentChildren;
}

export function PublishDialog(props: PublishProps) {
  const { title, places, namespaces = [], isWide = false, onClose, children } = props;
  return (
    <Dialog
      title={title}
      namespace={[...namespaces, ...places.map((each) => each.namespaceId)]}
      isWide={isWide}
      onClose={onClose}
      actions={<Choices {...props} />}
    >
      {children}
    </Dialog>
  );
}

/** Open the page of a change that is not finished. It has the draft of the user, so nothing is lost. */
export function follow(path: string, id: string | number): void {
  guardLeaving(async () => true)();
  open(path, { id });
}

function Choices(props: PublishProps) {
  const { places, isRefused, isDangerous, hasSteps, hasTime = true, onMessage, onPublish, onClose } = props;
  const [changeMessage, setMessage] = useState(props.message ?? "");
  const [chosen, setChosen] = useState<When>("now");
  const [plan, setPlan] = useState<Plan>(FIRST_PLAN);
  const [atMs, setAtMs] = useState(0);
  const id = useId();
  useEffect(() => void refreshSession().catch(() => undefined), []); // the node checks the protection in any case

  const offered = (["now", "inSteps", "atTime"] as const).filter((each) => ({ now: true, inSteps: hasSteps, atTime: hasTime })[each]);
  const when = offered.includes(chosen) ? chosen : "now";
  const guarded = findProtected(places);
  const needsReview = Boolean(isRefused) || guarded.length > 0;
  const canOverride = isRefused ? mayOverride() : needsReview && guarded.every((each) => mayOverride(each));
  const isLater = when === "atTime" || atMs !== 0;
  const needsReason = needsReview || isLater;
  const isTooLong = [...changeMessage].length > CHARACTERS_MAX;
  const lacksTime = isLater && !atMs;
  const isDisabled = Boolean(props.isDisabled) || isTooLong || (needsReason && !changeMessage.trim()) || lacksTime;

  const mainReview = needsReview ? "open" : isLater ? "scheduled" : undefined;
  const choicesWith = (review: Terms["review"]): Publishing => ({
    terms: { changeMessage, ...(review && { review }), ...(isLater && { reviewAt: atMs }) },
    plan: when === "inSteps" ? plan : undefined,
  });
  const forecast = useForecast(lacksTime ? undefined : props.foresee, choicesWith(mainReview), props.inputs ?? [], props.worded);
  const isRisky = Boolean(props.isRisky) || forecast.hasObjections;
  const buttons = useRef<HTMLDivElement>(null);
  useEffect(() => {
    // An objection replaces the button that had the focus, so that Enter does not confirm it unread.
    if (isRisky && document.activeElement === document.body) buttons.current?.querySelector("button")?.focus();
  }, [isRisky]);

  const publish = (review: Terms["review"]) => async () => {
    const how = await forecast.confirm(choicesWith(review));
    if (!how) return;
    try {
      const started = await onPublish(how);
      if (started?.changeId) follow("change", started.changeId);
    } catch (error) {
      if (!(review && error instanceof ApiError && error.isSubmitted)) throw error;
      follow("review", error.requestId);
    }
  };
  const choose = (next: When) => {
    setChosen(next);
    setAtMs(0);
  };
  const type = (text: string) => {
    setMessage(text);
    onMessage?.(text);
  };
  const action = needsReview ? t("submit") : isLater ? t("schedule") : when === "inSteps" ? t("start") : (props.action ?? t("publish"));
  return (
    <div class="publishing">
      {forecast.notice}
      {needsReview && (
        <p class="notice">
          {t("isProtected")} {canOverride && t("overrideHelp")}
        </p>
      )}
      {offered.length > 1 && (
        <div role="radiogroup" aria-label={t("when")}>
          {offered.map((each) => (
            <label key={each} class="checkbox">
              <input type="radio" name={id} checked={each === when} onChange={() => choose(each)} />
              {t(each === "now" && needsReview ? "onApproval" : each)}
            </label>
          ))}
        </div>
      )}
      {when === "inSteps" && <PlanFields plan={plan} onChange={setPlan} onTime={setAtMs} />}
      {when === "atTime" && <TimeField help={t("timeZone")} onInput={setAtMs} />}
      <div class="line">
        <TextField
          label={t("message")}
          placeholder={t(needsReason ? "why" : "messageHelp")}
          value={changeMessage}
          onInput={type}
          isRequired={needsReason}
          error={isTooLong ? t("messageTooLong", { count: CHARACTERS_MAX }) : undefined}
        />
        <div class="line" ref={buttons}>
          {isRisky && <ActionButton text={t("cancel")} onClick={onClose} />}
          {canOverride && <ActionButton text={t("override")} kind="danger" isDisabled={isDisabled || isLater} onClick={publish("override")} />}
          {needsReview && <ActionButton text={t("saveDraft")} isDisabled={isDisabled} onClick={publish("draft")} />}
          <ActionButton
            key={isRisky}
            text={isRisky ? t("anyway", { action }) : action}
            kind={isRisky || (isDangerous && !needsReview) ? "danger" : "primary"}
            isDisabled={isDisabled}
            onClick={publish(mainReview)}
          />
        </div>
      </div>
    </div>
  );
}
