import { textsOf } from "../../texts";

export const t = textsOf({
  apply: ["Apply {id}", "第 {id} 次应用"],
  author: ["Author", "修改人"],
  changes: ["Changes", "变更"],
  counts: ["{created} created, {changed} changed, {removed} deleted", "创建 {created}，修改 {changed}，删除 {removed}"],
  group: ["Group", "分组"],
  message: ["Reason", "原因"],
  name: ["Name", "名称"],
  namespace: ["Namespace", "命名空间"],
  none: ["There are no applies yet", "还没有应用记录"],
  noneText: ["Keep configurations in Git, and publish them all or nothing:", "将配置保存在 Git 中，并以原子方式发布："],
  number: ["Apply", "应用"],
  takeBack: ["Take back", "撤销"],
  takeBackText: [
    "All its changes are taken back at once, unless something has changed since. If it came from Git, the next apply of that folder makes these changes again.",
    "其中的所有变更将同时撤销；若有内容此后已被修改，则不会撤销。如果它来自 Git，下次应用该目录时会再次执行这些变更。",
  ],
  takeBackTitle: ["Take back apply {id}?", "撤销第 {id} 次应用？"],
  takenBack: ["Apply {id} is taken back", "第 {id} 次应用已撤销"],
  takenBackBy: ["Taken back by {id}", "已被第 {id} 次撤销"],
  time: ["Time", "时间"],
  title: ["Applies", "应用记录"],
  value: ["Value", "变量"],
  valuesCount: ["{count} {value|values}", "{count} 个变量"],
});
