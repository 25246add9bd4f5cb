// The faults that `engines --suite faults` injects into an engine's store.

interface FaultKind {
  /** Describes the fault and a real-world cause of it. */
  readonly what: string;
  /** The consequence for a user if an engine mishandles the fault. */
  readonly meaning: string;
}

/** The faults, in the order of the report's table. */
export const FAULTS = {
  "no damage": {
    what: "The control: a killed and a closed store, which the next faults damage, stay intact.",
    meaning: "Acknowledged writes are lost without any damage.",
  },
  "changed byte": {
    what: "One byte of one file is changed, as after a disk, cable or memory error.",
    meaning: "The application keeps running with corrupt data, and copies it into its backups.",
  },
  "cut file": {
    what: "One file is truncated, as after an interrupted copy.",
    meaning: "Records are lost, and no error prompts anyone to recover them.",
  },
  "swapped blocks": {
    what: "Two adjacent 512-byte blocks are swapped.",
    meaning: "Each block is valid by itself, so only an engine that verifies positions detects it.",
  },
  "zeroed block": {
    what: "A 512-byte block is zeroed, as after a write that the file system lost.",
    meaning: "Records are silently lost.",
  },
  "repeated block": {
    what: "A 512-byte block is overwritten with a copy of the preceding block.",
    meaning: "Old data replaces newer data.",
  },
  "missing file": {
    what: "One file is missing, as after a manual cleanup or an incomplete backup.",
    meaning: "The store opens without an error, but some of its records are missing.",
  },
  "older file": {
    what: "One file is replaced by an earlier version, as after a backup of a live store.",
    meaning: "New records are lost, or deleted records reappear.",
  },
  "kill -9": {
    what: "The process is killed while it is writing, as by the out-of-memory killer.",
    meaning: "Acknowledged writes are lost after a simple restart.",
  },
  "full disk": {
    what: "The disk is full for a while, and then has free space again.",
    meaning: "A full disk loses more than the writes that were rejected.",
  },
  "failing disk": {
    what: "Some reads, writes, syncs or renames fail.",
    meaning: "A write is acknowledged but never stored, or a failed write appears later.",
  },
  "crash point": {
    what: "The process crashes at each file modification in turn, and again during recovery.",
    meaning: "A crash at the wrong moment leaves the store unreadable.",
  },
  "power loss": {
    what: "The power fails, and the disk keeps an arbitrary part of the unsynced data, or none.",
    meaning: "Writes that were acknowledged, or flushed at durability os, are lost.",
  },
} as const satisfies Readonly<Record<string, FaultKind>>;

export type FaultName = keyof typeof FAULTS;
export const FAULT_NAMES = Object.keys(FAULTS) as readonly FaultName[];
