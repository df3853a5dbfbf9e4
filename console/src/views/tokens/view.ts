import { defineView } from "../../views";

export default defineView({
  path: "tokens",
  title: ["Access tokens", "访问令牌"],
  icon: "plug",
  section: "access",
  place: 14,
  needs: "all",
  namespaces: "none",
  load: () => import("./tokens"),
});
