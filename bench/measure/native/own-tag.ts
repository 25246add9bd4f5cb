// The bits of an operation's tag that belong to the generator. Clients return them with the result.

import type { OperationKind } from "../../../workloads/workload.ts";
import { OWN_TAG_SHIFT } from "./protocol.ts";

export const KIND_MASK = 7 << OWN_TAG_SHIFT;

export const OwnFlag = {
  warmup: 8 << OWN_TAG_SHIFT,
  expiry: 16 << OWN_TAG_SHIFT,
  /** The call has `argument` keys, and the remaining bits identify it (group-calls.ts). */
  group: 32 << OWN_TAG_SHIFT,
} as const;

export const GROUP_ID_SHIFT = OWN_TAG_SHIFT + 6;

export function getTagKind(tag: number): OperationKind {
  return ((tag & KIND_MASK) >> OWN_TAG_SHIFT) as OperationKind;
}
