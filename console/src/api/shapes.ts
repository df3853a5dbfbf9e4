/** Checks of responses whose type the API document leaves open. The compiler compares each check with its type. */

import { ApiError } from "./client";
import { t } from "./texts";

export type Shape<T> = (value: unknown) => value is T;

/** Return a part of a response with its type. Raises an `ApiError` if it has another shape. */
export function checked<T>(shape: Shape<T>, value: unknown): T {
  if (!shape(value)) throw new ApiError(200, 0, t("unexpected"));
  return value;
}

export const isText = (value: unknown) => typeof value === "string";
export const isNumber = (value: unknown) => typeof value === "number";
export const isFlag = (value: unknown) => typeof value === "boolean";
export const isAnything = (_: unknown): _ is unknown => true;

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null;
}

export function oneOf<T>(choices: readonly T[]): Shape<T> {
  return (value): value is T => choices.some((choice) => choice === value);
}

/** The value may also be null or missing. */
export function optional<T>(shape: Shape<T>): Shape<T | null | undefined> {
  return (value): value is T | null | undefined => value === null || value === undefined || shape(value);
}

export function listOf<T>(item: Shape<T>): Shape<T[]> {
  return (value): value is T[] => Array.isArray(value) && value.every(item);
}

export function mapOf<T>(item: Shape<T>): Shape<Record<string, T>> {
  return (value): value is Record<string, T> => isObject(value) && Object.values(value).every(item);
}

/** An object with these fields. It may have others. */
export function fields<T>(shapes: { [Name in keyof T]-?: Shape<T[Name]> }): Shape<T> {
  const checks = Object.entries<Shape<unknown>>(shapes);
  return (value): value is T => isObject(value) && checks.every(([name, shape]) => shape(value[name]));
}
