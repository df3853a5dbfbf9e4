import { defineView } from "../../views";

export default defineView({
  path: "compare",
  title: ["Compare", "比较"],
  icon: "copy",
  section: "configs",
  place: 50,
  needs: "config",
  namespaces: "one",
  load: () => import("./compare"),
});
