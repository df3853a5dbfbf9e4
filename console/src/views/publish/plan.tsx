/** When clients get a change: now, in steps or at a time. */

import { useId, useState } from "preact/hooks";
import type { Plan } from "../../api/configs";
import { TextField } from "../../components/fields";
import { t } from "./texts";
import { TimeField } from "./time_field";

const FIRST_PLAN: Plan = { steps: "5, 25, 100", pauseSeconds: "60", tolerancePercent: "1", checks: {} };

const CHECKS = [
  ["healthPath", "healthPathHelp"],
  ["healthService", "healthServiceHelp"],
  ["prometheusUrl", "prometheusUrlHelp"],
  ["prometheusQuery", "prometheusQueryHelp"],
  ["checkUrl", "checkUrlHelp"],
] as const;

/** Return the choice of the user, and its fields. */
export function useTiming(hasSteps: boolean, hasTime: boolean, needsReview: boolean) {
  const [chosen, setChosen] = useState<"now" | "inSteps" | "atTime">("now");
  const [plan, setPlan] = useState(FIRST_PLAN);
  const [atMs, setAtMs] = useState(0);
  const id = useId();
  const offered = (["now", "inSteps", "atTime"] as const).filter((each) => ({ now: true, inSteps: hasSteps, atTime: hasTime })[each]);
  const when = offered.includes(chosen) ? chosen : "now";
  const fields = offered.length > 1 && (
    <>
      <div role="radiogroup" aria-label={t("when")}>
        {offered.map((each) => (
          <label key={each} class="checkbox">
            <input type="radio" name={id} checked={each === when} onChange={() => (setChosen(each), setAtMs(0))} />
            {t(each === "now" && needsReview ? "onApproval" : each)}
          </label>
        ))}
      </div>
      {when === "inSteps" && <PlanFields plan={plan} onChange={setPlan} onTime={setAtMs} />}
      {when === "atTime" && <TimeField help={t("timeZone")} onInput={setAtMs} />}
    </>
  );
  return { plan: when === "inSteps" ? plan : undefined, atMs, lacksTime: Number.isNaN(atMs) || (when === "atTime" && !atMs), fields };
}

interface PlanProps {
  plan: Plan;
  onChange: (plan: Plan) => void;
  onTime: (ms: number) => void;
}

function PlanFields({ plan, onChange, onTime }: PlanProps) {
  const field = (name: "steps" | "pauseSeconds" | "tolerancePercent") => ({
    label: t(name),
    value: plan[name],
    onInput: (value: string) => onChange({ ...plan, [name]: value }),
    isRequired: true,
  });
  return (
    <>
      <p class="muted">
        {t("explanation")} {!Object.values(plan.checks).some(Boolean) && t("noChecks")}
      </p>
      <div class="form">
        <TextField {...field("steps")} />
        <TextField {...field("pauseSeconds")} type="number" />
      </div>
      <details>
        <summary>{t("more")}</summary>
        <div class="form">
          {CHECKS.map(([name, help]) => (
            <TextField
              key={name}
              label={t(name)}
              help={t(help)}
              value={plan.checks[name] ?? ""}
              onInput={(value) => onChange({ ...plan, checks: { ...plan.checks, [name]: value } })}
              isCode
            />
          ))}
          <TextField {...field("tolerancePercent")} type="number" />
          <TimeField help={t("timeHelp")} onInput={onTime} />
        </div>
      </details>
    </>
  );
}
