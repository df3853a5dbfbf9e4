import { textsOf } from "../../texts";

export const t = textsOf({
  abort: ["Abort the rollout", "中止分批发布"],
  aborted: ["The rollout {id} is aborted", "分批发布 {id} 已中止"],
  aborts: ["This change aborts the rollout {id}.", "此更改会中止分批发布 {id}。"],
  abortText: ["Its clients return to the formal version.", "其客户端将恢复为正式版本。"],
  abortTitle: ["Abort the rollout {id}?", "中止分批发布 {id}？"],
  blocks: ["{id} is not applied if this rollout still runs at its time.", "若到期时此分批发布仍在进行，{id} 将不会生效。"],
  buildsOn: ["This change builds on {id}, which comes first.", "此更改基于先生效的 {id}。"],
  competes: ["{id} is open too. The first change that is done may end the other.", "{id} 也尚未完成。先完成的变更可能使另一个失效。"],
  finishes: ["This change finishes the rollout {id}: all clients get its content.", "此更改会完成分批发布 {id}：所有客户端都将获得其内容。"],
  follows: ["{id} still changes its keys, on the new content.", "{id} 仍会在新内容上修改其配置项。"],
  hasEnded: ["The rollout {id} has ended in the meantime.", "分批发布 {id} 在此期间已结束。"],
  loseIt: [
    "{count} of {all} {all:client|clients} {has|have} the gray release {id}, which will end too.",
    "{all} 个客户端中有 {count} 个使用灰度发布 {id}，该灰度发布也将结束。",
  ],
  mayOutdate: ["{id} changes keys here. It is outdated if this change has the same keys.", "{id} 也修改此处的配置项。若与此更改的配置项相同，它将过期。"],
  missIt: [
    "{count} of {all} {all:client|clients} {has|have} the gray release {id} and will not get this change.",
    "{all} 个客户端中有 {count} 个使用灰度发布 {id}，不会收到此更改。",
  ],
  notMade: ["Nothing was changed yet. Read this first, then confirm again.", "尚未做任何更改。请先阅读以下内容，然后再次确认。"],
  outdated: ["{id} is outdated, and will not be applied.", "{id} 已过期，不会生效。"],
  outdates: ["This change outdates {id}, which will not be applied.", "此更改会使 {id} 过期，它将不会生效。"],
  overtakenByRequest: ["{id} is still open, and will change this again.", "{id} 尚未完成，之后会再次修改此内容。"],
  overtakenByRollout: ["The rollout {id} goes on, and will replace this version.", "分批发布 {id} 仍在进行，之后会替换此版本。"],
  overwrites: ["{id} comes first. This change then replaces its version as a whole.", "{id} 先生效，随后此更改会整体替换其版本。"],
  receipt: ["About your change", "关于您的更改"],
  refused: ["The node would refuse this change:", "节点会拒绝此更改："],
  revives: ["{id} becomes valid again, and can be applied. Withdraw it if you do not want it.", "{id} 将重新有效，可能会生效。如不需要，请撤回。"],
  someLoseIt: ["The gray release {id} will end too.", "灰度发布 {id} 也将结束。"],
  someMissIt: ["Clients of the gray release {id} will not get this change.", "灰度发布 {id} 的客户端不会收到此更改。"],
  unknown: [
    "This change may meet a gray release or an open change. The check failed: {reason}",
    "此更改可能涉及灰度发布或未完成的变更。检查失败：{reason}",
  ],
});
