import { textsOf } from "../../texts";

export const t = textsOf({
  afterRestore: ["After the restore", "恢复后"],
  changed: ["Changed", "已修改"],
  compareWith: ["Compare with", "比较对象"],
  conflict: [
    "Someone else has changed this configuration in the meantime. This is the difference to the new version.",
    "在此期间，其他人已修改此配置。以下是与新版本的差异。",
  ],
  created: ["Created", "已创建"],
  current: ["Current", "当前"],
  difference: ["Difference", "差异"],
  endsTemplate: [
    "This version is no template. Changes of values will not reach it.",
    "此版本不是模板，之后变量的修改不会再影响它。",
  ],
  grayRelease: ["Gray release {name}", "灰度发布 {name}"],
  newer: ["Newer", "较新"],
  none: ["There are no changes", "没有更改记录"],
  older: ["Older", "较旧"],
  publishedNow: ["Published now", "当前已发布"],
  removed: ["Deleted", "已删除"],
  restore: ["Restore this version", "恢复此版本"],
  restored: ["{name} is restored", "{name} 已恢复"],
  restoreTitle: ["Restore the version of {time}", "恢复 {time} 的版本"],
  todaysValues: ["This version is a template. It gets the values of today.", "此版本是模板，将填入变量当前的值。"],
  unknownVersion: [
    "The history does not have the content of these clients. It is too old, or it is a template with values filled in.",
    "历史记录中没有这些客户端的内容：它可能已过期，或是填入变量后的模板。",
  ],
  versions: ["Versions", "版本"],
  withBefore: ["The version before it", "上一个版本"],
  withCurrent: ["The current version", "当前版本"],
});
