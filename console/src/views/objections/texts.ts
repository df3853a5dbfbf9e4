import { textsOf } from "../../texts";

export const t = textsOf({
  "conflict-marks": ["{name} has the marks of a merge conflict.", "{name} 含有合并冲突标记。"],
  "cuts-off": [
    "No other instance of {name} is serving. Calls to this service will fail.",
    "{name} 没有其他可用实例，对该服务的调用将会失败。",
  ],
  "empties": ["{name} becomes empty.", "{name} 将变为空。"],
  "ends-change": ["This change may end or overwrite {id}, which changes {name}.", "此更改可能会终止或覆盖修改 {name} 的 {id}。"],
  "ends-change-overtaken": ["This changes nothing, because {id} still rolls out another version of {name}.", "此更改不会生效，因为 {id} 仍在分批发布 {name} 的另一个版本。"],
  "ends-change-revives": ["{id} is outdated, but would be applied to {name} after this change.", "{id} 已过期，但在此更改之后会对 {name} 生效。"],
  "invalid-syntax": ["{name} is not valid {type}: {why}.", "{name} 不是有效的 {type}：{why}。"],
  "invalid-syntax-keys": ["Applications would miss settings in {name}: {why}.", "应用程序将读不到 {name} 中的配置项：{why}。"],
  "not-atomic": [
    "This is too large to be written all or nothing. A failure could stop it halfway, and it cannot be undone as a whole.",
    "内容过多，无法一次性全部写入。出错时可能只完成一部分，且无法整体撤销。",
  ],
  "omits-files": ["The import would leave out {name}.", "导入将不包含 {name}。"],
  "plain-secret": ["{name} looks like a secret, but every viewer could read it as a plain value.", "{name} 看起来是敏感值，但作为普通变量，所有查看者都能读到它。"],
  "published-version-changes": ["This changes the published version {version} of the MCP server {name}.", "此操作会修改 MCP 服务器 {name} 已发布的版本 {version}。"],
  "published-version-copy": ["Clients that watch the prompt {name} would no longer get its latest version {version}.", "监听提示词 {name} 的客户端将不再获得其最新版本 {version}。"],
  "published-version-drops": ["This removes the published version {version} of the MCP server {name}.", "此操作会删除 MCP 服务器 {name} 已发布的版本 {version}。"],
  "published-version-moves": ["This moves `latest` of the MCP server {name} from {version} to {next}.", "此操作会将 MCP 服务器 {name} 的 `latest` 从 {version} 移到 {next}。"],
  "published-version-unread": ["This replaces {name}, which belongs to the AI registry.", "此操作会替换属于 AI 注册中心的 {name}。"],
  "replaces-content-instance": [
    "{address} is registered in the cluster {cluster} already. This would replace it, or list it twice.",
    "{address} 已在集群 {cluster} 中注册。再次注册会替换它，或使其重复出现。",
  ],
  "schema-unenforced": [
    "The schema of {name} would check nothing. That needs a JSON Schema, and a type that has schemas.",
    "{name} 的 Schema 不会进行任何检查。需要有效的 JSON Schema，且类型须支持 Schema。",
  ],
  "text-unfit": ["{place} cannot carry the text of {name}, so applications would read another one: {why}", "{place} 无法容纳 {name} 的文本，应用程序将读到不同的文本：{why}"],
  "text-unfit-braces": [
    "Spring takes a part of the secret {name} for a placeholder or an expression. Choose one without braces.",
    "Spring 会把敏感值 {name} 的一部分当作占位符或表达式。请使用不含花括号的值。",
  ],
  "text-unfit-no-break": [
    "The value {name} begins or ends with a no-break space, which becomes a part of its text.",
    "变量 {name} 的开头或结尾有不间断空格，它会成为文本的一部分。",
  ],
  "text-unfit-space": [
    "The secret {name} begins or ends with white space, which nobody can see later.",
    "敏感值 {name} 的开头或结尾有空白字符，之后将无人能看到。",
  ],
  "undoes-change": ["This would undo a later change of {name}.", "此操作会撤销 {name} 之后的更改。"],
  "unencrypted": ["The name {name} promises an encryption, but the content would be stored as plain text.", "名称 {name} 表示内容已加密，但内容将以明文存储。"],
  "undoes-change-share": [
    "This replaces the share of {pairs}, and does not name all its instances.",
    "此操作会替换 {pairs} 的流量比例，且未涵盖其全部实例。",
  ],
  "unfilled-reference": [
    "{name} does not fill in values, so clients would get `{reference}` as it is written.",
    "{name} 未启用变量填入，客户端将原样获得 `{reference}`。",
  ],
  "unknown-namespace": ["The namespace {namespace} does not exist.", "命名空间 {namespace} 不存在。"],
});
