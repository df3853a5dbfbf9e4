import { textsOf } from "../../texts";

export const t = textsOf({
  allGroups: ["all groups", "所有分组"],
  bytes: ["Largest content", "最大内容"],
  bytesHelp: ["In KB. Empty: as on the next higher level", "单位 KB，留空则沿用上一级"],
  cluster: ["The cluster has {usage} of at most {max} configurations.", "集群共有 {usage} 个配置，上限 {max} 个。"],
  configs: ["Configurations", "配置"],
  count: ["Number of configurations", "配置数量"],
  countHelp: ["Empty: as on the next higher level", "留空则沿用上一级"],
  group: ["Group", "分组"],
  groupHelp: ["Empty: the whole namespace", "留空表示整个命名空间"],
  namespace: ["Namespace", "命名空间"],
  newQuota: ["New quota", "新建配额"],
  none: ["There are no quotas", "没有配额"],
  notEnforced: [
    "Configurations are only counted. Start the nodes with --config-quota on to enforce these quotas.",
    "目前仅统计配置数量。使用 --config-quota on 启动节点后，配额才会生效。",
  ],
  own: ["own quota", "单独设置"],
  saved: ["The quota is saved", "配额已保存"],
  source: ["Source", "来源"],
  title: ["Quotas", "配额"],
  usage: ["{usage} of {max}", "已用 {usage}，上限 {max}"],
});
