import { defineView } from "../../views";

export default defineView({
  path: "quotas",
  title: ["Quotas", "配额"],
  icon: "gauge",
  section: "cluster",
  place: 30,
  needs: "all",
  namespaces: "none",
  load: () => import("./quotas"),
});
