/** A component whose script is loaded when it is first shown. */

import type { ComponentType } from "preact";
import { useEffect, useState } from "preact/hooks";
import { Empty, Loading } from "./data";
import { t } from "./texts";

type Load<Props> = () => Promise<{ default: ComponentType<Props> }>;

const loaded = new WeakMap<object, unknown>();

/** `load` must be a constant: it names the component. */
export function Lazy<Props extends object>({ load, props }: { load: Load<Props>; props: Props }) {
  const [Loaded, setLoaded] = useState(() => loaded.get(load) as ComponentType<Props> | undefined);
  const [hasFailed, setHasFailed] = useState(false);
  useEffect(() => {
    if (Loaded) return;
    load().then(
      (module) => {
        loaded.set(load, module.default);
        setLoaded(() => module.default);
      },
      () => setHasFailed(true),
    );
  }, []);
  if (hasFailed) {
    return (
      <Empty title={t("chunkFailed")}>
        <button type="button" onClick={() => location.reload()}>
          {t("reload")}
        </button>
      </Empty>
    );
  }
  return Loaded ? <Loaded {...props} /> : <Loading />;
}
