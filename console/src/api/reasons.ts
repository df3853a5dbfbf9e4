/** Plain sentences for refusals. The codes of reasons are those of the diagnostics of the node. */

import { type Text, translate } from "../texts";
import type { Diagnostic } from "./diagnostics";

const REASONS: Record<string, Text> = {
  "against-schema": ["{name} does not conform to its schema: {why}", "{name} 不符合其 Schema：{why}"],
  "changed": ["Somebody has changed this in the meantime: {names}.", "在此期间，以下内容已被他人修改：{names}。"],
  "comes-first": [
    "{id} changes {name} first, and this change lacks that. Wait for it, or withdraw it.",
    "{id} 会先修改 {name}，而此更改不包含该修改。请等待其生效，或将其撤回。",
  ],
  "draft-exists": ["There is a draft already: {version}. Publish, replace or delete it.", "已存在草稿 {version}。请发布、替换或删除它。"],
  "evades-schema": ["The schema of {name} cannot check this type. Keep the type, or remove the schema.", "{name} 的 Schema 无法检查此类型。请保留原类型，或删除 Schema。"],
  "exists": ["This name is taken already.", "此名称已被使用。"],
  "field-empty": ["“{field}” must not be empty.", "“{field}”不能为空。"],
  "field-unfit": ["“{field}” is too long, or has characters that are not allowed.", "“{field}”过长，或含有不允许的字符。"],
  "for-administrator": ["Only an administrator may do this, and you are none now.", "只有管理员可以执行此操作，而您当前不是管理员。"],
  "for-readers": ["Only administrators and users with the role {role} may see this.", "只有管理员和拥有 {role} 角色的用户可以查看此内容。"],
  "id-unfit": ["An id has up to {count} letters, digits, hyphens and underscores.", "ID 最多 {count} 个字符，只能包含字母、数字、连字符和下划线。"],
  "is-template": [
    "{name} is a template, and this content refers to no values. Edit the template on its page, or switch off its values there first.",
    "{name} 是模板，而此内容未引用任何变量。请在其页面中编辑模板，或先在那里关闭变量填入。",
  ],
  "last-administrator": ["{name} is the last administrator who can log in. First give another user the role ROLE_ADMIN.", "{name} 是最后一个可登录的管理员。请先为其他用户授予 ROLE_ADMIN 角色。"],
  "lock-moved": ["The holder has changed in the meantime. Look at the list again.", "在此期间，锁的持有者已变更。请重新查看列表。"],
  "missing-value": ["{name} refers to the value {value}, which {namespace} does not have or share.", "{name} 引用了变量 {value}，但 {namespace} 中不存在或未共享该变量。"],
  "name-not-plain": ["A name has up to 64 letters, digits, dots, hyphens and underscores.", "名称最多 64 个字符，只能包含字母、数字、点、连字符和下划线。"],
  "name-taken": ["This name is taken already.", "此名称已被使用。"],
  "name-unfit": ["A name has up to {count} characters, and no spaces.", "名称最多 {count} 个字符，且不能包含空格。"],
  "no-namespace": ["There is no namespace {name}.", "命名空间 {name} 不存在。"],
  "no-right": ["You lack the permission for this. An administrator can grant it.", "您没有执行此操作的权限。请联系管理员授予。"],
  "not-checked": ["{name} cannot be checked: {why}", "无法检查 {name}：{why}"],
  "not-of-type": ["The content of {name} does not fit its type: {why}", "{name} 的内容与其类型不符：{why}"],
  "not-reached": ["This host is unknown, or outside the networks that --webhook-networks allows.", "找不到该主机，或它不在 --webhook-networks 允许的网段内。"],
  "not-renewable": [
    "This request was computed from a version that has changed. Withdraw it, and make the change again.",
    "此申请所依据的版本已被修改。请撤回此申请，并重新提交变更。",
  ],
  "outdated": ["Somebody has changed this in the meantime.", "在此期间，此内容已被他人修改。"],
  "password-short": ["This server asks for a password of at least {count} characters.", "此服务器要求密码至少包含 {count} 个字符。"],
  "quota-5031": ["The cluster has as many configurations as its quota allows. Delete one, or have the quota raised.", "集群的配置数量已达配额上限。请删除配置，或联系管理员提高配额。"],
  "quota-5032": ["The group has as many configurations as its quota allows. Delete one, or have the quota raised.", "分组的配置数量已达配额上限。请删除配置，或联系管理员提高配额。"],
  "quota-5033": ["The namespace has as many configurations as its quota allows. Delete one, or have the quota raised.", "命名空间的配置数量已达配额上限。请删除配置，或联系管理员提高配额。"],
  "quota-5034": ["The content is larger than its quota allows. Shorten it, or have the quota raised.", "内容大小超过了配额。请缩短内容，或联系管理员提高配额。"],
  "rolling-out": [
    "{id} rolls out {name}, which cannot be changed until then. Wait for its end, or abort it.",
    "{id} 正在分批发布 {name}，结束前无法修改。请等待其结束，或将其中止。",
  ],
  "schema-unfit": ["The schema of {name} cannot be used: {why}", "{name} 的 Schema 无法使用：{why}"],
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

/** Return the code and the arguments of a diagnostic. */
export function toReason({ code, arguments: given }: Diagnostic): Reason {
  return { ...given, code };
}

/** Return the code and the arguments of a refusal. */
export function readReason(response: Response, code: number, message: string, diagnostic?: Diagnostic): Reason {
  if (diagnostic && diagnostic.code !== "other") return toReason(diagnostic);
  if (`quota-${code}` in REASONS) return { code: `quota-${code}` };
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
