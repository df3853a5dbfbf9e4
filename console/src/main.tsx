import { render } from "preact";
import { signal } from "@preact/signals";
import { VIEWS } from "./all_views";
import { Failure, toApiError } from "./components/data";
import { toastError } from "./components/dialog";
import { address } from "./address";
import { loadSession } from "./session";
import { App } from "./shell/shell";
import { type ApiError, useReceipts } from "./api/client";
import { START } from "./views";
import "./styles/base.css";
import "./styles/components.css";
import "./styles/editor.css";
import "./styles/shell.css";
import "./styles/of_views";

const error = signal<ApiError | undefined>(undefined);

function start(): void {
  error.value = undefined;
  loadSession().catch((failure: unknown) => (error.value = toApiError(failure)));
}

function Root() {
  return error.value ? <Failure error={error.value} retry={start} /> : <App />;
}

useReceipts((receipt) => void import("./views/meetings/receipt").then((loaded) => loaded.showReceipt(receipt)).catch(toastError));
render(<Root />, document.getElementById("app") as HTMLElement);
start();
// The view is loaded beside the session, not after it.
const path = address.peek().path || START;
void VIEWS.find((view) => view.path === path)?.load().catch(() => undefined);
