import { defineView } from "../../views";

export default defineView({
  path: "cluster",
  title: ["Cluster", "集群"],
  icon: "cluster",
  section: "cluster",
  place: 10,
  needs: "all",
  namespaces: "none",
  load: () => import("./cluster"),
});
