import { textsOf } from "../../texts";

export const t = textsOf({
  afterRestore: ["After the restore", "恢复后"],
  changed: ["Changed", "已修改"],
  compareWith: ["Compare with", "比较对象"],
  confirmPlain: ["Restore it as a plain content", "仍恢复为普通内容"],
  conflict: [
    "Someone else has changed this configuration in the meantime. This is the difference to the new version.",
    "在此期间，其他人已修改此配置。以下是与新版本的差异。",
  ],
  created: ["Created", "已创建"],
  current: ["Current", "当前"],
  difference: ["Difference", "差异"],
  endsTemplate: [
    "This version is no template. A retired password in it would come back, and changes of values will not reach it.",
    "此版本不是模板。其中已停用的密码将重新生效，之后变量的修改也不会再影响它。",
  ],
  grayRelease: ["Gray release {name}", "灰度发布 {name}"],
  newer: ["Newer", "较新"],
  none: ["There are no changes", "没有更改记录"],
  older: ["Older", "较旧"],
  olderMissing: ["Older changes of values are only in Changes.", "更早的变量变更请在“变更记录”中查看。"],
  publishedNow: ["Published now", "当前已发布"],
  publishesAfter: [
    "This publishes the version after the change of {time}, not the one before it.",
    "将发布 {time} 那次变更之后的版本，而不是变更之前的版本。",
  ],
  publishesRemoved: ["This publishes the version that was deleted on {time}.", "将发布于 {time} 被删除的版本。"],
  removed: ["Deleted", "已删除"],
  restore: ["Restore this version", "恢复此版本"],
  restored: ["{name} is restored", "{name} 已恢复"],
  restoreTitle: ["Restore the version of {time}", "恢复 {time} 的版本"],
  todaysValues: ["This version is a template. It gets the values of today.", "此版本是模板，将填入变量当前的值。"],
  unknownVersion: [
    "The history does not have the content of these clients. It is too old, or it is a template with values filled in.",
    "历史记录中没有这些客户端的内容：它可能已过期，或是填入变量后的模板。",
  ],
  value: ["Value {name}", "变量 {name}"],
  versions: ["Versions", "版本"],
  wholeChange: ["Show {id} with all its items and clients", "查看 {id} 的全部内容和客户端"],
  withBefore: ["The version before it", "上一个版本"],
  withCurrent: ["The current version", "当前版本"],
});
