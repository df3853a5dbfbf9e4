import { textsOf } from "../../texts";

export const t = textsOf({
  configs: ["Configurations", "配置"],
  create: ["Create", "创建"],
  created: ["{name} is created", "{name} 已创建"],
  description: ["Description", "描述"],
  id: ["ID", "ID"],
  idHelp: ["Clients use it. Empty: a random one.", "客户端使用此 ID。留空则随机生成。"],
  name: ["Name", "名称"],
  newNamespace: ["New namespace", "新建命名空间"],
  noMatch: ["No namespace matches", "没有匹配的命名空间"],
  notCreated: ["not created", "未创建"],
  notCreatedHelp: ["Clients use this namespace, but nobody has created it.", "客户端正在使用此命名空间，但尚未创建。"],
  others: [
    "Configurations in other namespaces, which nobody has created: {count}",
    "其他未创建的命名空间中的配置：{count}",
  ],
  remove: ["Delete namespace", "删除命名空间"],
  removeText: [
    "It disappears from this list. Its {configs} configurations and {services} services stay, and clients can still use them.",
    "它将从列表中消失，其中的 {configs} 个配置和 {services} 个服务会保留，客户端仍可使用。",
  ],
  removeTitle: ["Delete {name}?", "删除 {name}？"],
  removed: ["{name} is deleted", "{name} 已删除"],
  save: ["Save", "保存"],
  saved: ["{name} is saved", "{name} 已保存"],
  services: ["Services", "服务"],
  title: ["Namespaces", "命名空间"],
});
