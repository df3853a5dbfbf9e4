import { defineView } from "../../views";

export default defineView({
  path: "namespaces",
  title: ["Namespaces", "命名空间"],
  icon: "namespace",
  section: "cluster",
  place: 20,
  needs: "all",
  namespaces: "none",
  load: () => import("./namespaces"),
});
