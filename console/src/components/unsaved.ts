import { useEffect, useRef } from "preact/hooks";
import { guardLeaving } from "../address";
import { confirmDiscard } from "./dialog";
import { t } from "./texts";

/** Ask before the user leaves a view with unsaved changes. Call the returned function once they are saved. */
export function useUnsaved(isChanged: boolean): () => void {
  const end = useRef(() => {});
  useEffect(() => {
    if (!isChanged) return undefined;
    end.current = guardLeaving(() =>
      confirmDiscard(t("leave"), t("leaveText")),
    );
    return () => end.current();
  }, [isChanged]);
  return () => end.current();
}
