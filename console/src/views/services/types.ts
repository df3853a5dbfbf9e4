/** Services and instances, and how requests name them. */

import { fields, isFlag, isNumber, isText, listOf, mapOf, optional } from "../../api/shapes";
import type { Metadata } from "./metadata";

export interface ServiceKey {
  namespaceId: string;
  groupName: string;
  serviceName: string;
}

export interface Instance {
  ip: string;
  port: number;
  clusterName: string;
  weight: number;
  healthy: boolean;
  enabled: boolean;
  ephemeral: boolean;
  metadata: Metadata;
  /** Absent for a persistent instance, and in a cluster without sites. */
  site?: string | null | undefined;
  /** The member of its client does not answer. */
  unreachable?: boolean | null | undefined;
  /** The share of its service gives it no calls. */
  isWithheld?: boolean | null | undefined;
}

export const areInstances = listOf(
  fields<Instance>({
    ip: isText,
    port: isNumber,
    clusterName: isText,
    weight: isNumber,
    healthy: isFlag,
    enabled: isFlag,
    ephemeral: isFlag,
    metadata: mapOf(isText),
    site: optional(isText),
    unreachable: optional(isFlag),
    isWithheld: optional(isFlag),
  }),
);

/** Metadata of ephemeral instances that stay without heartbeats. */
export const STAYS: Metadata = { enableClientBeat: "true" };

/** Return whether a removal lasts. Running clients would register their instances again. */
export function isRemovable(instance: Instance): boolean {
  return !instance.ephemeral || Boolean(instance.unreachable) || instance.metadata["enableClientBeat"] === "true";
}

/** Return whether a field has a number from 0 to `max`. An empty one would count as 0. */
export function isWithin(text: string, max: number): boolean {
  return text.trim() !== "" && Number(text) >= 0 && Number(text) <= max;
}

export const WEIGHT_MAX = 10_000;
export const PORT_MAX = 65_535;

export function addressOf({ ip, port }: { ip: string; port: number }): string {
  return ip.includes(":") ? `[${ip}]:${port}` : `${ip}:${port}`;
}

export function keyOf(instance: Instance): string {
  return `${addressOf(instance)}/${instance.clusterName}`;
}

/** Parameters that name an instance in requests. */
export function nameOf(key: ServiceKey, { ip, port, clusterName }: Instance) {
  return { ...key, ip, port, clusterName };
}
