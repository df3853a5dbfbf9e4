import { defineView } from "../../views";

export default defineView({
  path: "versions",
  title: ["Versions", "版本"],
  parent: "configs",
  needs: "config",
  isForViewers: true,
  namespaces: "one",
  load: () => import("./versions"),
});
