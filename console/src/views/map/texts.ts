import { textsOf } from "../../texts";

export const t = textsOf({
  address: ["address", "地址"],
  all: ["Current and past", "当前和过去"],
  application: ["application", "应用"],
  callees: ["It calls", "被调用方"],
  callers: ["Callers", "调用方"],
  currentCount: ["{count} now", "当前 {count} 个"],
  hidden: ["It has {count} more {caller|callers} that you may not read.", "另有 {count} 个调用方，您无权查看。"],
  lastRead: [
    "A client without a subscription last read the instances on {time}; the map lacks such callers.",
    "未订阅的客户端最近一次读取实例是在 {time}，图中不含这类调用方。",
  ],
  lastSeen: ["last seen: ", "最后出现："],
  legend: ["Dashed lines are past subscriptions.", "虚线表示过去的订阅。"],
  map: ["Map of the service", "服务调用关系图"],
  missingMembers: [
    "The part of {members} is missing, so there may be more subscriptions.",
    "缺少节点 {members} 的记录，可能还有其他订阅。",
  ],
  name: ["Name", "名称"],
  neverRead: [
    "No read without a subscription is known since the members started.",
    "自各节点启动以来，未发现不经订阅的读取。",
  ],
  next: ["{side}: next page", "{side}：下一页"],
  noMatch: ["no match", "没有匹配项"],
  none: ["None known", "未发现"],
  notACall: [
    "The map shows subscriptions. A subscription is not a call: a subscriber may never call, and a caller may use DNS or a fixed address.",
    "此图显示的是订阅关系。订阅不等于调用：订阅者可能从不调用，调用方也可能使用 DNS 或固定地址。",
  ],
  onlyCurrent: ["Only current", "仅当前"],
  onlyPast: ["Only past", "仅过去"],
  pastCount: ["{count} in the past", "过去 {count} 个"],
  previous: ["{side}: previous page", "{side}：上一页"],
  range: ["{first}–{last} of {count}", "{first}–{last}，共 {count}"],
  restCount: ["{count} not loaded", "另有 {count} 个未加载"],
  show: ["Show", "显示"],
  start: ["Those that ended before {time} may be missing.", "在 {time} 之前结束的订阅可能缺失。"],
  subscribers: ["{count} {subscriber|subscribers}", "{count} 个订阅者"],
});
