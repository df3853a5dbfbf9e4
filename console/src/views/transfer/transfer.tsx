/** Import an archive of configurations, with a preview, and export some or all of a namespace. */

import { useState } from "preact/hooks";
import { namespace } from "../../address";
import { may } from "../../session";
import { Export } from "./export";
import { Import } from "./import";
import { t } from "./texts";

export default function Transfer() {
  const [importsCount, setImportsCount] = useState(0);
  return (
    <div class="view">
      <header>
        <h1>{t("title")}</h1>
      </header>
      <Export key={`export ${namespace()} ${importsCount}`} />
      {may("w", "config") && <Import key={`import ${namespace()}`} onImported={() => setImportsCount(importsCount + 1)} />}
    </div>
  );
}
