/** Plain sentences for refusals. The codes of reasons come from `with_reason` of the node. */

import { type Text, translate } from "../texts";

const REASONS: Record<string, Text> = {
  "changed": ["Somebody has changed this in the meantime: {names}.", "在此期间，以下内容已被他人修改：{names}。"],
  "comes-first": [
    "{id} changes {name} first, and this change lacks that. Wait for it, or withdraw it.",
    "{id} 会先修改 {name}，而此更改不包含该修改。请等待其生效，或将其撤回。",
  ],
  "draft-exists": ["There is a draft already: {version}. Publish, replace or delete it.", "已存在草稿 {version}。请发布、替换或删除它。"],
  "exists": ["This name is taken already.", "此名称已被使用。"],
  "field-empty": ["“{field}” must not be empty.", "“{field}”不能为空。"],
  "field-unfit": ["“{field}” is too long, or has characters that are not allowed.", "“{field}”过长，或含有不允许的字符。"],
  "id-unfit": ["An id has up to {count} letters, digits, hyphens and underscores.", "ID 最多 {count} 个字符，只能包含字母、数字、连字符和下划线。"],
  "lock-moved": ["The holder has changed in the meantime. Look at the list again.", "在此期间，锁的持有者已变更。请重新查看列表。"],
  "missing-value": ["{name} refers to the value {value}, which {namespace} does not have or share.", "{name} 引用了变量 {value}，但 {namespace} 中不存在或未共享该变量。"],
  "name-not-plain": ["A name has up to 64 letters, digits, dots, hyphens and underscores.", "名称最多 64 个字符，只能包含字母、数字、点、连字符和下划线。"],
  "name-taken": ["This name is taken already.", "此名称已被使用。"],
  "name-unfit": ["A name has up to {count} characters, and no spaces.", "名称最多 {count} 个字符，且不能包含空格。"],
  "no-namespace": ["There is no namespace {name}.", "命名空间 {name} 不存在。"],
  "not-reached": ["This host is unknown, or outside the networks that --webhook-networks allows.", "找不到该主机，或它不在 --webhook-networks 允许的网段内。"],
  "not-renewable": [
    "This request was computed from a version that has changed. Withdraw it, and make the change again.",
    "此申请所依据的版本已被修改。请撤回此申请，并重新提交变更。",
  ],
  "outdated": ["Somebody has changed this in the meantime.", "在此期间，此内容已被他人修改。"],
  "password-short": ["This server asks for a password of at least {count} characters.", "此服务器要求密码至少包含 {count} 个字符。"],
  "rolling-out": [
    "{id} rolls out {name}, which cannot be changed until then. Wait for its end, or abort it.",
    "{id} 正在分批发布 {name}，结束前无法修改。请等待其结束，或将其中止。",
  ],
  "stale": ["The base of this request has changed. {author} must renew it.", "此申请的基准已变，{author} 需更新基准。"],
  "time-unfit": ["Choose a time in the future, within a year.", "请选择未来一年之内的时间。"],
  "too-long": ["A text is longer than {count} characters.", "有文本超过了 {count} 个字符。"],
  "unchanged": ["This would change nothing.", "此操作不会带来任何更改。"],
  "unknown-event": ["There is no event {name}.", "事件 {name} 不存在。"],
  "url-unfit": ["A URL begins with http:// or https://, and has no spaces.", "URL 须以 http:// 或 https:// 开头，且不能包含空格。"],
  "value-in-use": ["{name} still uses this value. Remove the reference first.", "{name} 仍在使用此变量。请先删除该引用。"],
  "version-exists": ["The version {version} exists, and never changes. Choose a new number.", "版本 {version} 已存在且不可修改。请使用新的版本号。"],
};

/** By the pattern for the names of their parameters. */
const FIELDS: readonly [RegExp, Text][] = [
  [/namespace|tenant/i, ["Namespace", "命名空间"]],
  [/group/i, ["Group", "分组"]],
  [/cluster/i, ["Cluster", "集群"]],
  [/dataId|name$/i, ["Name", "名称"]],
  [/^ip$|address/i, ["Address", "地址"]],
  [/desc/i, ["Description", "描述"]],
  [/content/i, ["Content", "内容"]],
  [/tag/i, ["Tags", "标签"]],
];
/** These texts belong to the protocol of Nacos, which has no codes for them. */
const OF_FIELD = /^(?:Param '([\w/]+)' is illegal|Required parameter '(\w+)'.* not present)/;
const EXISTS = 410;

export type Reason = Readonly<Record<string, string | undefined>>;

/** Return the code and the arguments of a refusal. */
export function readReason(response: Response, code: number, message: string): Reason {
  const given = response.headers.get("Nacos-Reason");
  if (given) return Object.fromEntries(new URLSearchParams(given));
  const [, unfit, empty] = OF_FIELD.exec(message) ?? [];
  const field = FIELDS.find(([pattern]) => pattern.test(unfit ?? empty ?? ""))?.[1];
  if (field) return { code: unfit ? "field-unfit" : "field-empty", field: translate(field) };
  return code === EXISTS ? { code: "exists" } : response.status === 500 && code === 20005 ? { code: "outdated" } : {};
}

/** Return the sentence for a reason; undefined if only the node has words for it. */
export function wordReason({ code = "", ...given }: Reason): string | undefined {
  const text = REASONS[code];
  return text && translate(text, Object.fromEntries(Object.entries(given).map(([name, value]) => [name, value ?? ""])));
}
