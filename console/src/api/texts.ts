import { textsOf } from "../texts";

export const t = textsOf({
  noAnswer: ["The node does not answer. Check that it is running.", "节点没有响应，请检查它是否正在运行。"],
  notNode: [
    "The answer does not come from the node. Check the proxy in front of it.",
    "响应并非来自节点，请检查其前面的代理。",
  ],
  outcomeUnknown: [
    "The connection ended before the answer, so the change may have been made or not. Your input is still here: try again.",
    "连接在收到响应前中断，此更改可能已生效，也可能未生效。您的输入仍然保留，请重试。",
  ],
  status: [
    "The node, or a proxy in front of it, answers with HTTP {status}.",
    "节点或其前面的代理返回了 HTTP {status}。",
  ],
  unexpected: [
    "The answer of the node has an unexpected form. Reload the page: the node may have another version now.",
    "节点的响应格式不符合预期。请刷新页面：节点的版本可能已经变更。",
  ],
});
