import { defineView } from "../../views";

export default defineView({
  path: "locks",
  title: ["Locks", "分布式锁"],
  icon: "lock",
  section: "cluster",
  place: 40,
  needs: "all",
  namespaces: "none",
  load: () => import("./locks"),
});
