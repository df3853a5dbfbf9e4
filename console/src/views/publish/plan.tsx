/** The fields of a publication in steps. */

import type { Plan } from "../../api/configs";
import { TextField } from "../../components/fields";
import { t } from "./texts";
import { TimeField } from "./time_field";

export const FIRST_PLAN: Plan = { steps: "5, 25, 100", pauseSeconds: "60", tolerancePercent: "1", checks: {} };

const CHECKS = [
  ["healthPath", "healthPathHelp"],
  ["healthService", "healthServiceHelp"],
  ["prometheusUrl", "prometheusUrlHelp"],
  ["prometheusQuery", "prometheusQueryHelp"],
  ["checkUrl", "checkUrlHelp"],
] as const;

interface PlanProps {
  plan: Plan;
  onChange: (plan: Plan) => void;
  onTime: (ms: number) => void;
}

export function PlanFields({ plan, onChange, onTime }: PlanProps) {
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
