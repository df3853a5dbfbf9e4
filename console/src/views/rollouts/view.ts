import { defineView } from "../../views";

export default defineView({
  path: "rollouts",
  title: ["Rollouts", "分批发布"],
  parent: "changes",
  needs: "config",
  isForViewers: true,
  namespaces: "one or all",
  load: () => import("./rollouts"),
});
