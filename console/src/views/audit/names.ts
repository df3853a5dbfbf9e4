/** The actions and objects of the audit log in words. Names that this console does not know stay as they are. */

import type { Data } from "../../api/client";
import { namespaceName } from "../../session";
import { t } from "./texts";

export type Entry = Data<"/nacos/v3/auth/audit/list">["entries"][number];
type Name = Parameters<typeof t>[0];

const METADATA = "metadata.change";

export const ACTIONS: Record<string, Name> = {
  "config.publish": "configPublish",
  "config.remove": "configRemove",
  "config.rollback": "configRollback",
  "config.describe": "configDescribe",
  "config.apply": "configApply",
  "config.undo": "changeUndo",
  "instances.change": "metadataChange",
  "instances.undo": "changeUndo",
  "config.confirm": "configConfirm",
  "config.reveal": "configReveal",
  "value.set": "valueSet",
  "value.remove": "valueRemove",
  "value.reveal": "valueReveal",
  transaction: "transaction",
  "ai.change": "aiChange",
  "gray.publish": "grayPublish",
  "gray.promote": "grayPromote",
  "gray.remove": "grayRemove",
  "rollout.start": "rolloutStart",
  "rollout.start.checked": "rolloutStart",
  "rollout.item": "rolloutStart",
  "rollout.pause": "rolloutPause",
  "rollout.continue": "rolloutContinue",
  "rollout.abort": "rolloutAbort",
  "rollout.step": "rolloutStep",
  "rollout.waiting": "rolloutWaiting",
  "rollout.finished": "rolloutFinished",
  "rollout.taken-back": "rolloutTakenBack",
  "rollout.aborted": "rolloutAborted",
  "history.trim": "historyTrim",
  "instance.register": "instanceRegister",
  "instance.deregister": "instanceDeregister",
  "instance.drain": "instanceDrain",
  "instance.undrain": "instanceUndrain",
  [METADATA]: "metadataChange",
  "namespace.create": "namespaceCreate",
  "namespace.update": "namespaceUpdate",
  "namespace.remove": "namespaceRemove",
  "namespace.protect": "namespaceProtect",
  "namespace.protect.ai": "namespaceProtect",
  "namespace.unprotect": "namespaceUnprotect",
  "review.save": "reviewSave",
  "review.revise": "reviewRevise",
  "review.approve": "reviewApprove",
  "review.reject": "reviewReject",
  "review.withdraw": "reviewWithdraw",
  "review.due": "reviewDue",
  "review.override": "reviewOverride",
  "webhook.add": "webhookAdd",
  "webhook.change": "webhookChange",
  "webhook.remove": "webhookRemove",
  "webhook.test": "webhookTest",
  "encryption.keys": "encryptionKeys",
  "encryption.begin": "encryptionBegin",
  "encryption.complete": "encryptionComplete",
  "quota.set": "quotaSet",
  "quota.defaults": "quotaDefaults",
  "administrator.set": "administratorSet",
  "user.create": "userCreate",
  "user.password": "userPassword",
  "user.rotate": "userRotate",
  "user.retire": "userRetire",
  "signing-key.rotate": "signingKeyRotate",
  "signing-key.retire": "signingKeyRetire",
  "user.remove": "userRemove",
  "role.bind": "roleBind",
  "role.unbind": "roleUnbind",
  "permission.add": "permissionAdd",
  "permission.remove": "permissionRemove",
  "token.add": "tokenAdd",
  "token.remove": "tokenRemove",
  login: "login",
  "login.failed": "loginFailed",
  "access.refused": "accessRefused",
  "session.end": "sessionEnd",
  "user.disable": "userDisable",
  "user.enable": "userEnable",
  "role.limit": "roleLimit",
  "access.enforce": "accessEnforce",
  "access.release": "accessRelease",
  "lock.release": "lockRelease",
  "nearest.set": "nearestSet",
  "share.set": "shareSet",
  "service.dismiss": "serviceDismiss",
  "switch.set": "switchSet",
  "logger.set": "loggerSet",
  "backup.read": "backupRead",
  "clients.redirect": "clientsRedirect",
  "clients.rebalance": "clientsRebalance",
  "cluster.resume": "clusterResume",
  "site.promote": "sitePromote",
  "member.add": "memberAdd",
  "member.remove": "memberRemove",
  "leader.transfer": "leaderTransfer",
  "raft.transferLeader": "raftTransfer",
  "raft.removePeer": "raftRemove",
  "raft.doSnapshot": "snapshot",
};

/** The details of a change of metadata start with its kind. */
const CHANGES: Record<string, Name> = {
  "service.create": "serviceCreate",
  "service.update": "serviceUpdate",
  "service.delete": "serviceDelete",
  "cluster.update": "clusterUpdate",
  "instance.update": "instanceUpdate",
  "instance.health": "instanceHealth",
  "instances.merge": "instancesMerge",
  "instances.strip": "instancesStrip",
};

/** Objects and details other than configurations and services start with their kind. */
const KINDS: Record<string, Name> = {
  cluster: "kindCluster",
  lock: "kindLock",
  logger: "kindLogger",
  member: "kindMember",
  namespace: "kindNamespace",
  release: "kindRelease",
  request: "kindRequest",
  role: "kindRole",
  switch: "kindSwitch",
  token: "kindToken",
  user: "user",
};

function wordOf(table: Record<string, Name>, name: string): string | undefined {
  const found = Object.hasOwn(table, name) ? table[name] : undefined;
  return found && t(found);
}

function split(text: string): [first: string, rest: string] {
  const [first = "", ...rest] = text.split(" ");
  return [first, rest.join(" ")];
}

function withKind(text: string): string {
  const [kind, rest] = split(text);
  return `${wordOf(KINDS, kind) ?? kind} ${rest}`.trim();
}

/** The commands for templates and values have the tags of the plain ones with a suffix. */
function wordOfAction(action: string): string | undefined {
  return wordOf(ACTIONS, action.replace(/\.values$/, ""));
}

/** The details of an apply start with the number of its changes. */
function withCounts(text: string): string {
  return text.replace(/(?<=^| )(\d+) changed(?=[:,]|$)/, (_, count: string) => t("changedCount", { count: Number(count) }));
}

/** The details of an undo and of an approved edit have a phrase before the reason. */
function withOrigin(text: string): string {
  return text
    .replace(/(?<=^|^[^:]*, )takes back (?=[a-z]+-\d)/, `${t("takesBack")} `)
    .replace(/^requested by /, `${t("requestedBy")} `);
}

/** Return a text that may start with an action and its object, with words for them. */
export function withAction(text: string): string {
  const [action, rest] = split(text);
  const word = wordOfAction(action);
  return word ? `${word} · ${withKind(withCounts(rest))}` : text;
}

/** Return the action of an entry, and its details without the part that the action already says. */
export function actionOf({ action, detail = "" }: Entry): { action: string; detail: string } {
  const [kind, rest] = split(detail);
  const change = action === METADATA ? wordOf(CHANGES, kind) : undefined;
  if (change) return { action: change, detail: rest.replace(/ cluster=DEFAULT(?= |$)/, "") };
  const hasKind = /^(gray|role|token)\./.test(action);
  return { action: wordOfAction(action) ?? action, detail: hasKind ? withKind(detail) : withOrigin(/^config\.(apply|undo)/.test(action) ? withCounts(detail) : detail) };
}

/** Return the name of the object, and for configurations, services and values their place. */
export function objectOf({ object }: Entry): { name: string; place: string } {
  const [, namespace = "", group, kind, name] = /^([^:\s]*):(.*?):(config|naming|value)\/(.*)$/s.exec(object) ?? [];
  if (name === undefined) return { name: withKind(object), place: "" };
  return { name, place: `${namespaceName(namespace)} / ${kind === "value" ? t("values") : group}` };
}
