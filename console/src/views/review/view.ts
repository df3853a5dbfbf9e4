import { defineView } from "../../views";

export default defineView({
  path: "review",
  title: ["Request", "申请"],
  parent: "changes",
  needs: "config",
  isForViewers: true,
  namespaces: "none",
  load: () => import("./review"),
});
