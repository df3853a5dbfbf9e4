import { textsOf } from "../../texts";

export const t = textsOf({
  create: ["Create", "创建"],
  created: ["Created", "创建时间"],
  days: ["Valid for days", "有效天数"],
  daysHelp: ["1 to 3660", "1 至 3660"],
  expired: ["expired", "已过期"],
  expires: ["Expires", "过期时间"],
  isCreated: ["{name} is created", "{name} 已创建"],
  may: ["May do", "可执行的操作"],
  name: ["Name", "名称"],
  nameHelp: ["Of the program that uses it, without spaces", "使用该令牌的程序名称，不含空格"],
  newToken: ["New token", "新建令牌"],
  noMatch: ["No token has this name", "没有匹配的令牌"],
  noRole: ["only metrics", "仅限指标"],
  none: ["There are no access tokens yet", "还没有访问令牌"],
  noneText: [
    "Programs such as scrapers and pipelines use them instead of a user.",
    "采集器、流水线等程序可使用访问令牌代替用户。",
  ],
  nothing: ["Nothing yet", "暂无权限"],
  revoke: ["Revoke", "吊销"],
  revokeNamed: ["Revoke {name}", "吊销 {name}"],
  revokeText: [
    "Programs with this token lose their access at once.",
    "使用该令牌的程序将立即失去访问权限。",
  ],
  revokeTitle: ["Revoke {name}?", "吊销 {name}？"],
  revoked: ["{name} is revoked", "{name} 已吊销"],
  role: ["Role", "角色"],
  title: ["Access tokens", "访问令牌"],
  token: ["Token", "令牌"],
});
