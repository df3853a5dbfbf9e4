import { textsOf } from "../../texts";

export const t = textsOf({
  andValues: [" and {count} {value|values}", "，以及 {count} 个变量"],
  asPattern: ["Regular expression", "正则表达式"],
  asText: ["Text", "文本"],
  asWords: ["Whole words", "完整单词"],
  chosen: [
    "{count} {match|matches} in {configs} {configs:configuration|configurations}",
    "{configs} 个配置中的 {count} 处匹配",
  ],
  conflict: [
    "Nothing was published, because somebody has changed these texts. This is a new preview, in which their matches are not selected.",
    "未发布：有人修改了这些内容。以下是新的预览，其中被修改内容的匹配项未被选中。",
  ],
  cut: ["There are more. Publish these first, or use the filters.", "还有更多匹配。请先发布这些，或使用筛选条件。"],
  find: ["Find", "查找"],
  group: ["Only in groups with", "仅限分组"],
  hiddenMatches: [
    "Hidden secrets have {count} {match|matches} in {configs} {configs:configuration|configurations}. Reveal the secrets to replace text in them. The audit log records this.",
    "{configs} 个配置的隐藏敏感值中有 {count} 处匹配。显示敏感值后才能替换，此操作会记入审计日志。",
  ],
  mode: ["Search for", "匹配方式"],
  name: ["Only in names with", "仅限名称"],
  none: ["Nothing was found", "未找到匹配内容"],
  notSearched: [
    "The search leaves out secret values, gray releases, encrypted contents, and configurations that you may not read.",
    "搜索不包括敏感变量、灰度发布、加密的内容以及您无权读取的配置。",
  ],
  patternHelp: ["$1 is the first group, $& the whole match", "$1 表示第一个分组，$& 表示整个匹配"],
  preview: ["Preview", "预览"],
  publish: ["Publish changes", "发布更改"],
  published: ["Configurations changed: {count}", "已更改的配置：{count}"],
  publishText: [
    "Clients get {count} new {configuration|configurations}. All change together, or none does.",
    "客户端将获得 {count} 个新配置。它们要么同时更改，要么都不更改。",
  ],
  publishTitle: ["Change {count} {configuration|configurations}", "更改 {count} 个配置"],
  replacement: ["Replace with", "替换为"],
  showApply: ["Show or take back", "查看或撤销"],
  title: ["Replace", "批量替换"],
  tooMany: [
    "One configuration has more than {count} matches. Search for a longer text.",
    "某个配置的匹配超过 {count} 处。请搜索更长的文本。",
  ],
  value: ["Value", "变量"],
});
