// One-line helpers for writing and reading through a conflict policy.

import type { Context } from "../../../cluster/versioning/codec.ts";
import type { DvvSet } from "../../../cluster/versioning/dvv-set.ts";
import type { ConflictPolicy } from "../../../cluster/versioning/policy.ts";
import { decodeVersionText } from "./notation.ts";

const encoder = new TextEncoder();

export interface PutOptions {
  readonly value?: string;
  readonly context?: Context;
  /** The node that coordinates the write. */
  readonly by: string;
  /** The client's request number. */
  readonly number: number;
  readonly client?: number;
  readonly nowWallMs?: number;
}

export function put(
  policy: ConflictPolicy,
  stored: DvvSet | undefined,
  options: PutOptions,
): DvvSet {
  const result = policy.update(stored, {
    ...(options.value === undefined ? {} : { value: encoder.encode(options.value) }),
    ...(options.context === undefined ? {} : { context: options.context }),
    request: { client: options.client ?? 1, number: options.number },
    actor: { node: options.by, epoch: 1 },
    nowWallMs: options.nowWallMs ?? 1000,
  });
  if (result.outcome === "refused") throw new Error("refused");
  return result.set;
}

export function readSiblingTexts(policy: ConflictPolicy, set: DvvSet): string[] {
  return policy.read(set).siblings.map(decodeVersionText).sort();
}
