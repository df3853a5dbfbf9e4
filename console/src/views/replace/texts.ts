import { textsOf } from "../../texts";

export const t = textsOf({
  asPattern: ["Regular expression", "正则表达式"],
  asText: ["Text", "文本"],
  asWords: ["Whole words", "完整单词"],
  becomeInvalid: [
    "{count} {configuration becomes|configurations become} invalid. {first}",
    "{count} 个配置将变为无效。{first}",
  ],
  chosen: ["{count} matches in {configs} configurations", "{configs} 个配置中的 {count} 处匹配"],
  cut: ["There are more. Publish these first, or use the filters.", "还有更多匹配。请先发布这些，或使用筛选条件。"],
  find: ["Find", "查找"],
  forgotten: ["the history does not have the previous content any more", "历史记录中已没有之前的内容"],
  group: ["Only in groups with", "仅限分组"],
  lastBatch: [
    "“{find}” was replaced by “{replacement}” in {count} configurations,",
    "已在 {count} 个配置中将“{find}”替换为“{replacement}”，",
  ],
  mode: ["Search for", "匹配方式"],
  name: ["Only in names with", "仅限名称"],
  none: ["Nothing was found", "未找到匹配内容"],
  notSearched: [
    "The search leaves out gray releases, encrypted contents, and configurations that you may not read.",
    "搜索不包括灰度发布、加密的内容以及您无权读取的配置。",
  ],
  patternHelp: ["$1 is the first group, $& the whole match", "$1 表示第一个分组，$& 表示整个匹配"],
  preview: ["Preview", "预览"],
  publish: ["Publish changes", "发布更改"],
  publishAnyway: ["Publish anyway", "仍然发布"],
  published: ["Configurations changed: {count}", "已更改的配置：{count}"],
  publishText: [
    "Clients get the new versions at once. Configurations that someone else changes now are left out.",
    "客户端将立即获得新版本。其他人正在修改的配置将被跳过。",
  ],
  publishTitle: ["Change {count} {configuration|configurations}?", "更改 {count} 个配置？"],
  replacement: ["Replace with", "替换为"],
  secretsLeftOut: [
    "Secrets are hidden, and nothing in them is replaced. The audit log records who reveals them.",
    "敏感值已隐藏，其中的内容不会被替换。显示敏感值的操作会记入审计日志。",
  ],
  takeBack: ["Take it back", "撤销"],
  takeBackTitle: [
    "Take back the replacement in {count} {configuration|configurations}?",
    "撤销 {count} 个配置中的替换？",
  ],
  takenBack: ["Configurations with their previous content again: {count}", "已恢复原内容的配置：{count}"],
  title: ["Replace", "批量替换"],
  tooMany: [
    "One configuration has more than {count} matches. Search for a longer text.",
    "某个配置的匹配超过 {count} 处。请搜索更长的文本。",
  ],
});
