import { textsOf } from "../../texts";

export const t = textsOf({
  action: ["Action", "操作"],
  address: ["Address", "地址"],
  detail: ["Details", "详情"],
  digests: ["Before → after", "变更前 → 变更后"],
  noMatch: ["No change matches", "没有匹配的变更"],
  none: ["There are no changes yet", "还没有变更记录"],
  noneText: [
    "Changes by users and access tokens appear here. Without authentication there are none.",
    "用户和访问令牌所做的变更会显示在这里。未启用认证时没有记录。",
  ],
  object: ["Object", "对象"],
  older: ["Older changes", "更早的变更"],
  time: ["Time", "时间"],
  title: ["Audit log", "审计日志"],
  unconfirmed: ["unconfirmed", "未确认"],
  user: ["User", "用户"],
});
