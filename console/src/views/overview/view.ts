import { defineView, START } from "../../views";

export default defineView({
  path: START,
  title: ["Overview", "概览"],
  icon: "home",
  namespaces: "none",
  load: () => import("./overview"),
});
