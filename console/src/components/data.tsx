/** Loading of data, and the states that every view has: loading, failed, empty. */

import type { ComponentChildren } from "preact";
import { useCallback, useEffect, useRef, useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { t } from "./texts";
import { Icon } from "./icons";

export interface Loaded<T> {
  /** Undefined until the first response. While it is loaded again, the old value stays. */
  data: T | undefined;
  error: ApiError | undefined;
  isLoading: boolean;
  reload: () => void;
}

/**
 * Load data, and load it again when one of the inputs changes.
 *
 *     const nodes = useData((signal) => api.get("/nacos/v3/console/core/cluster/nodes", {}, signal), []);
 *
 * With `refreshSeconds`, the data is updated while the page is visible.
 */
export function useData<T>(
  load: (signal: AbortSignal) => Promise<T>,
  inputs: readonly unknown[],
  options: { refreshSeconds?: number } = {},
): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, "reload">>({ data: undefined, error: undefined, isLoading: true });
  const [round, setRound] = useState(0);
  const isLoading = useRef(false);
  const latest = useRef(load);
  latest.current = load;

  useEffect(() => {
    const controller = new AbortController();
    const end = (change: (before: Omit<Loaded<T>, "reload">) => Omit<Loaded<T>, "reload">) => {
      if (controller.signal.aborted) return;
      isLoading.current = false;
      setState(change);
    };
    isLoading.current = true;
    setState((before) => ({ ...before, isLoading: true }));
    latest.current(controller.signal).then(
      (data) => end(() => ({ data, error: undefined, isLoading: false })),
      (error: unknown) => end((before) => ({ ...before, error: toApiError(error), isLoading: false })),
    );
    return () => controller.abort();
  }, [...inputs, round]);

  const reload = useCallback(() => setRound((value) => value + 1), []);
  useEffect(() => {
    if (!options.refreshSeconds) return undefined;
    const timer = setInterval(() => document.hidden || isLoading.current || reload(), options.refreshSeconds * 1000);
    return () => clearInterval(timer);
  }, [options.refreshSeconds, reload]);
  return { ...state, reload };
}

export function toApiError(error: unknown): ApiError {
  return error instanceof ApiError ? error : new ApiError(0, 0, error instanceof Error ? error.message : String(error));
}

/** Show data, or the reason why there is none. */
export function Show<T>({ of, children }: { of: Loaded<T>; children: (data: T) => ComponentChildren }) {
  if (of.error && (of.data === undefined || of.error.isForbidden)) return <Failure error={of.error} retry={of.reload} />;
  if (of.data === undefined) return <Loading />;
  return <>{children(of.data)}</>;
}

/** Appears after a moment only, so that fast responses do not flicker. */
export function Loading() {
  return (
    <div class="state loading" role="status">
      <span class="spinner" aria-hidden="true" />
      {t("loading")}
    </div>
  );
}

export function Failure({ error, retry }: { error: ApiError; retry?: () => void }) {
  const title = error.isForbidden ? t("forbidden") : error.isMissing ? t("missing") : t("failed");
  return (
    <div class="state" role="alert">
      <Icon name="warning" size={24} />
      <strong>{title}</strong>
      <p>{error.status === 0 ? t("noAnswer") : error.message}</p>
      {retry && (
        <button type="button" onClick={retry}>
          {t("retry")}
        </button>
      )}
    </div>
  );
}

/** Say that a list is empty, and offer the next step as children. */
export function Empty({ title, children }: { title: string; children?: ComponentChildren }) {
  return (
    <div class="state">
      <strong>{title}</strong>
      {children}
    </div>
  );
}
