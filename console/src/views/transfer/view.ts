import { defineView } from "../../views";

export default defineView({
  path: "transfer",
  title: ["Import and export", "导入与导出"],
  icon: "upload",
  section: "configs",
  place: 70,
  needs: "config",
  namespaces: "one",
  load: () => import("./transfer"),
});
