/** Events of instances, and their words. */

import type { Data } from "../../api/client";
import { language } from "../../texts";
import { t } from "./texts";

export type History = Data<"/nacos/v3/console/ns/history">;
export type InstanceEvent = History["events"][number];

type Name = Parameters<typeof t>[0];

const KINDS: Record<string, Name> = {
  arrived: "arrived",
  left: "left",
  unhealthy: "unhealthy",
  healthy: "healthy",
  disabled: "offline",
  enabled: "online",
};

const REASONS: Record<string, Name> = {
  "registered": "registered",
  "deregistered": "deregistered",
  "connection-closed": "connectionClosed",
  "connection-silent": "connectionSilent",
  "connection-dropped": "connectionDropped",
  "not-returned": "notReturned",
  "heartbeats-missed": "heartbeatsMissed",
  "heartbeats-refused": "heartbeatsRefused",
  "heartbeat": "heartbeat",
  "check-failed": "checkFailed",
  "check-passed": "checkPassed",
  "not-ready": "notReady",
  "ready": "ready",
  "operator": "operator",
  "drained": "drained",
  "member-lost": "memberLost",
  "member-returned": "memberReturned",
  "weight-0": "weightZero",
  "share-0": "shareZero",
};

/** The details of refused heartbeats and of failed checks. */
const CAUSES: Record<string, Name> = {
  "password": "causePassword",
  "key": "causeKey",
  "expired": "causeExpired",
  "disabled": "causeDisabled",
  "access-token": "causeAccessToken",
  "login": "causeLogin",
  "permission": "causePermission",
  "refused": "causeRefused",
  "unreachable": "causeUnreachable",
  "timeout": "causeTimeout",
  "closed": "causeClosed",
  "not-http": "causeNotHttp",
  "no-port": "causeNoPort",
};

const INTENDED = ["deregistered", "operator", "drained"];

/** A member of a later version may send other kinds and reasons. They are shown as they are. */
function describe(names: Record<string, Name>, code: string): string {
  const name = names[code];
  return name ? t(name) : code;
}

export function describeKind(kind: string): string {
  return describe(KINDS, kind);
}

export function describeReason(reason: string, detail = ""): string {
  const text = describe(REASONS, reason);
  const isCause = reason === "heartbeats-refused" || reason === "check-failed";
  return detail ? `${text} (${isCause ? describe(CAUSES, detail) : detail})` : text;
}

/** Return whether an instance was lost although neither its client nor a person wanted that. */
export function isFailure({ kind, reason }: InstanceEvent): boolean {
  return (kind === "left" || kind === "unhealthy") && !INTENDED.includes(reason);
}

/** Return a time with seconds, and with its day unless that is today. */
export function formatMoment(ms: number): string {
  const date = new Date(ms);
  const day = date.toDateString() === new Date().toDateString() ? {} : ({ month: "short", day: "numeric" } as const);
  return date.toLocaleString(language.value, { ...day, hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23" });
}
