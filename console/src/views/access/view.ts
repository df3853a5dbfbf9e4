import { defineView } from "../../views";

export default defineView({
  path: "refusals",
  title: ["Access report", "访问报告"],
  icon: "search",
  section: "access",
  place: 15,
  needs: "all",
  namespaces: "none",
  load: () => import("./report"),
});
