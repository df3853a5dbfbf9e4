import { defineView } from "../../views";

export default defineView({
  path: "audit",
  title: ["Audit log", "审计日志"],
  icon: "history",
  section: "access",
  place: 16,
  needs: "all",
  namespaces: "none",
  load: () => import("./audit"),
});
