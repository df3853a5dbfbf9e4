import { textsOf } from "../../../texts";

export const t = textsOf({
  // by the name of a parameter
  "secret": ["Mark it as a secret to keep it hidden.", "将其标记为敏感值即可隐藏。"],
  "type": ["Choose the type of its content.", "请选择其内容的类型。"],
  "values": ["Switch on “Fill in values” to have it filled in.", "如需填入，请开启“填入变量”。"],
  // by the command of an action
  "ai": ["Change it in the AI registry", "在 AI 注册中心中修改"],
  "config history": ["Show its history", "查看其历史记录"],
  "namespace add": ["Create the namespace", "创建命名空间"],
  // by the code of an objection whose remedy names neither
  "conflict-marks": ["Keep only the right lines between the marks.", "请只保留标记之间正确的行。"],
  "invalid-syntax": ["Correct it, or choose the type text if its readers take another syntax.", "请修正内容；若读取方使用其他语法，请将类型设为 text。"],
  "not-atomic": ["Do it in smaller parts.", "请分成较小的批次进行。"],
  "omits-files": ["Correct the archive.", "请修正压缩包。"],
  "unencrypted": [
    "Publish it with a client that has the encryption plugin, or move its passwords into secrets.",
    "请使用带加密插件的客户端发布，或将其中的密码移入敏感值。",
  ],
});
