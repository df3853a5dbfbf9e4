import { defineView } from "../../views";

export default defineView({
  path: "replace",
  title: ["Replace", "批量替换"],
  icon: "edit",
  section: "configs",
  place: 60,
  needs: "config",
  namespaces: "one or all",
  load: () => import("./replace"),
});
