/** Shows what the node says after a write. No view needs to know of it. */

import { isDiagnostic, say } from "../../api/diagnostics";
import { checked, fields, isText, listOf, mapOf, optional } from "../../api/shapes";
import { isMeeting } from "../../api/writes";
import { toast } from "../../components/dialog";
import { WithCode } from "../../components/with_code";
import { describeWarning } from "../keys/warnings";
import { abortRollout } from "../publish/dialog";
import { isHarmless, Meetings } from "./meetings";
import { t } from "./texts";

const isCoded = fields({ code: isText, text: isText, key: isText, arguments: mapOf(isText) });
const isReceipt = fields({ meetings: optional(listOf(isMeeting)), warnings: optional(listOf(isText)), codedWarnings: optional(listOf(isCoded)), diagnostics: optional(listOf(isDiagnostic)) });

/** Return the warnings that do not repeat a meeting. */
export function otherWarnings(warnings: readonly string[], meetings: readonly { text: string }[]): string[] {
  return warnings.filter((text) => !meetings.some((each) => each.text === text));
}

export function showReceipt(receipt: unknown): void {
  const found = checked(isReceipt, receipt);
  const meetings = found.meetings ?? [];
  const coded = new Map([
    ...(found.diagnostics ?? []).map((each, index) => [found.warnings?.[index], say(each)] as const),
    ...(found.codedWarnings ?? []).filter((each) => each.key).map((each) => [each.text, describeWarning(each)] as const),
  ]);
  const warnings = otherWarnings(found.warnings ?? [], meetings).map((text) => coded.get(text) ?? text);
  const details = (
    <>
      {meetings.length > 0 && <Meetings of={meetings} onAbort={abortRollout} />}
      {warnings.map((each) => (
        <p key={each}>
          <WithCode text={each} />
        </p>
      ))}
    </>
  );
  toast("", { title: t("receipt"), details, isWarning: warnings.length > 0 || !meetings.every(isHarmless) });
}
