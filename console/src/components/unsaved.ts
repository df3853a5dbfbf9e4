import { useEffect, useRef } from "preact/hooks";
import { guardLeaving } from "../address";
import { confirm } from "./dialog";
import { t } from "./texts";

/** Ask before the user leaves a view with unsaved changes. Call the returned function once they are saved. */
export function useUnsaved(isChanged: boolean): () => void {
  const end = useRef(() => {});
  useEffect(() => {
    if (!isChanged) return undefined;
    end.current = guardLeaving(() =>
      confirm({ title: t("leave"), text: t("leaveText"), action: t("leaveAction"), isDangerous: true }),
    );
    return () => end.current();
  }, [isChanged]);
  return () => end.current();
}
