import { defineView } from "../../views";

export default defineView({
  path: "keys",
  title: ["Keys", "配置项"],
  parent: "configs",
  needs: "config",
  isForViewers: true,
  namespaces: "one",
  load: () => import("./keys"),
});
