// What can happen to the store of an engine in `engines --suite faults`.

interface FaultKind {
  /** What is done, and to whom it happens. */
  readonly what: string;
  /** What a lie here means for a user. */
  readonly meaning: string;
}

/** In the order of the table. */
export const FAULTS = {
  "changed byte": {
    what: "One byte of one file is another, as after an error of a disk, a cable or memory.",
    meaning: "A program goes on with data that is wrong, and copies it into its backups.",
  },
  "cut file": {
    what: "The end of one file is gone, as after a copy that was interrupted.",
    meaning: "Records are gone, and nobody is told to look for the rest.",
  },
  "swapped blocks": {
    what: "Two blocks of 512 bytes next to each other have changed places.",
    meaning: "Each block is sound by itself: only an engine that checks places notices.",
  },
  "zeroed block": {
    what: "A block of 512 bytes is zeros, as after a write that a file system has lost.",
    meaning: "Records are gone, and nobody is told.",
  },
  "repeated block": {
    what: "A block of 512 bytes has the content of the one before.",
    meaning: "Old data stands where newer data was.",
  },
  "missing file": {
    what: "One file is gone, as after a cleaning by hand or a backup that left it out.",
    meaning: "The store opens as if all were well, without a part of its records.",
  },
  "older file": {
    what: "One file is that of an earlier moment, as after a backup of a store in use.",
    meaning: "New records are gone, or deleted ones are back.",
  },
  "kill -9": {
    what: "The process is killed while it writes, as by a system that runs out of memory.",
    meaning: "What was acknowledged is gone after a mere restart.",
  },
  "full disk": {
    what: "The disk is full for a while, and has room again.",
    meaning: "A full disk costs more than the writes that were refused.",
  },
  "failing disk": {
    what: "Some reads, writes, syncs or renames fail.",
    meaning: "A write is acknowledged that never arrived, or a failed one appears later.",
  },
  "crash point": {
    what: "The process ends at each of its changes to files, and again while it recovers.",
    meaning: "One unlucky moment makes a store unreadable.",
  },
  "power loss": {
    what: "The power fails; of what was not synced the disk keeps anything, or nothing.",
    meaning: "What was acknowledged, or flushed at level os, is gone.",
  },
} as const satisfies Readonly<Record<string, FaultKind>>;

export type FaultName = keyof typeof FAULTS;
export const FAULT_NAMES = Object.keys(FAULTS) as readonly FaultName[];
