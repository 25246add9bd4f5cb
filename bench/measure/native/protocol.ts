// The layout of the memory that native clients share with the load generator. It mirrors
// engines/drivers/sources/clients/protocol.h, which explains each field. The numbers are indexes
// into the words of 32 bits, or into the doubles, of a structure.

export const CLIENTS_REVISION = 2;

export const Mode = { threads: 0, readers: 1, lent: 2 } as const;
export type Mode = (typeof Mode)[keyof typeof Mode];

export const ControlWord = {
  mode: 0,
  clientCount: 1,
  queueBytes: 2,
  laneBytes: 3,
  responseBytes: 4,
  bell: 5,
  fieldCount: 14,
  fieldBytes: 15,
  lengthBytes: 16,
  isSynced: 17,
  isSerial: 18,
  isOpenLoop: 19,
  head: 32,
  tail: 64,
  refillAt: 65,
  hasSnapshots: 66,
  isArmed: 96,
  wantsWork: 97,
  wantsSpace: 98,
} as const;

export const ControlDouble = {
  queueOffset: 3,
  lanesOffset: 4,
  laneStride: 5,
  sessionBufferBytes: 6,
  originNs: 10,
  startNs: 11,
  thinkNs: 12,
  /** An address, not a double. */
  ticks: 13,
  closedNs: 14,
  wakeNsMax: 15,
  starvedSinceNs: 50,
} as const;

export const MESSAGE_OFFSET = 512;
export const MESSAGE_BYTES = 1024;
export const COMPLETED_OFFSET = MESSAGE_OFFSET + MESSAGE_BYTES;
export const ORDER_SLOTS = 65_536;
export const CONTROL_BYTES = COMPLETED_OFFSET + 4 * ORDER_SLOTS;

export const HEAD_CLOSED = 1;
export const HEAD_POSITION = ~7;

export const Action = {
  get: 0,
  put: 1,
  delete: 2,
  scan: 3,
  merge: 4,
  batch: 5,
  refuse: 6,
  continueScan: 7,
} as const;
export const ACTION_MASK = 7;
export const Flag = { details: 8, sampled: 16, ordered: 32, urgent: 64, extended: 128 } as const;
/** The words of an `rb_write` and of a `key_ticket`. */
export const WRITE_WORDS = 3;
export const TICKET_WORDS = 2;
/** The last word of an `rb_write` for a delete, and for a key whose value a multi-get returns. */
export const ValueEnd = { delete: 0xffff_ffff, returned: 0 } as const;
/** The bits of a tag from this one on are the generator's. */
export const OWN_TAG_SHIFT = 8;

export const OPERATION_BYTES = 40;
export const OperationWord = {
  size: 0,
  tag: 1,
  keyBytes: 2,
  valueBytes: 3,
  argument: 4,
  slot: 5,
  ticket: 6,
  client: 7,
} as const;
export const OperationDouble = { dueNs: 4 } as const;

export const STATUS_LAYOUT = -100;

/** The size of a result with its details, up to the key. */
export const DETAILED_RESULT_BYTES = 96;
export const ResultWord = {
  size: 0,
  status: 1,
  tag: 2,
  rows: 3,
  readBytes: 4,
  writtenBytes: 5,
  ticks: 16,
  keyBytes: 19,
  valueBytes: 20,
  argument: 21,
  responseBytes: 22,
  chunkRows: 23,
} as const;
export const ResultDouble = { dueNs: 3, lateNs: 4, sentNs: 5, middleNs: 6, doneNs: 7 } as const;

export const LANE_HEADER_BYTES = 256;
export const LaneWord = { written: 0, doneBytes: 1, read: 32 } as const;
export const LaneDouble = { orderedNs: 1, spunNs: 2 } as const;

export function alignTo8(bytes: number): number {
  return (bytes + 7) & ~7;
}

/** Three views of one part of the memory. */
export interface Views {
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  readonly doubles: Float64Array;
}

export function createViews(memory: ArrayBuffer, offset: number, length: number): Views {
  return {
    bytes: new Uint8Array(memory, offset, length),
    words: new Int32Array(memory, offset, length / 4),
    doubles: new Float64Array(memory, offset, length / 8),
  };
}
