/** The addresses of the lists that Changes has replaced. */

import { useLayoutEffect } from "preact/hooks";
import { ALL_NAMESPACES, address, type Query, queryValue, redirect } from "../../address";

function findTarget(): [path: string, query: Query] {
  switch (address.peek().path) {
    case "apply":
      return ["change", { id: `apply-${queryValue("id")}` }];
    case "applies":
      return ["changes", { show: "applies" }];
    case "review":
      return ["changes", { show: "requests", namespace: ALL_NAMESPACES }];
    case "rollouts":
      return ["changes", { show: "rollouts" }];
    default:
      return ["changes", { name: queryValue("name"), show: queryValue("show") }];
  }
}

export default function Moved() {
  useLayoutEffect(() => redirect(...findTarget()), []);
  return null;
}
