/** Offers to repeat a write that puts a text into a place that cannot carry it. No view needs to know of it. */

import type { ApiError } from "../../api/client";
import { confirm } from "../../components/dialog";
import { t } from "./texts";

/** The last sentence of the refusal, which names the option of the commands. */
const REMEDY = / Change the text or the template, .*$/;

export function offerForce(refusal: ApiError): Promise<boolean> {
  const text = refusal.message.replace(REMEDY, "");
  return confirm({ title: t("unfitTitle"), text, action: t("force"), isDangerous: true });
}
