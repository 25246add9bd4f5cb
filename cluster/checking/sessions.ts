// Checks session guarantees (Terry et al., Session Guarantees for Weakly Consistent Replicated
// Data, PDIS 1994), per session and key, using the causal pasts that clients observed
// (causality.ts):
//
//  - read your writes: the past of a get contains the session's earlier acknowledged writes;
//  - monotonic reads: the past of a get contains the past of every earlier get of the session;
//  - monotonic writes: if a get returns a write made with a context, the past of the get contains
//    the earlier acknowledged writes of the writer's session;
//  - writes follow reads: the past of a write made with a context contains everything that its
//    session had read.
//
// The result counts the violations of each guarantee. Only claimed guarantees are reported as
// violations, because not all settings provide them.

import {
  buildCausalHistory,
  describeWrite,
  findMissingWrite,
  type KeyHistory,
  listEventNumbers,
  type RecordedRead,
  type RecordedWrite,
  WriteSet,
} from "./causality.ts";
import type { HistoryEvent, Verdict, Violation } from "./history.ts";

const GUARANTEES = [
  "read-your-writes",
  "monotonic-reads",
  "monotonic-writes",
  "writes-follow-reads",
] as const;
export type Guarantee = (typeof GUARANTEES)[number];

export interface SessionsOptions {
  /** The guarantees whose violations are listed. Default: all. */
  readonly claimed?: readonly Guarantee[];
}

export type GuaranteeCount = {
  /** The number of operations that could have violated the guarantee. */
  checked: number;
  violated: number;
};

export interface SessionsVerdict extends Verdict {
  readonly guarantees: Readonly<Record<Guarantee, GuaranteeCount>>;
}

interface Tally {
  readonly guarantees: SessionsVerdict["guarantees"];
  readonly claimed: readonly Guarantee[];
  readonly violations: Violation[];
}

/** Throws the same HistoryErrors as `buildCausalHistory`. */
export function checkSessions(
  events: readonly HistoryEvent[],
  options: SessionsOptions = {},
): SessionsVerdict {
  const zeroCounts = GUARANTEES.map((name) => [name, { checked: 0, violated: 0 }]);
  const guarantees = Object.fromEntries(zeroCounts);
  const tally: Tally = { guarantees, claimed: options.claimed ?? GUARANTEES, violations: [] };
  let operations = 0;
  for (const history of buildCausalHistory(events).values()) {
    operations += history.reads.length + history.writes.length;
    const predecessors: (WriteSet | undefined)[] = history.writes.map(() => undefined);
    const all = [...history.writes, ...history.reads].sort((a, b) => a.call - b.call);
    for (const sessionOperations of Map.groupBy(all, ({ session }) => session).values()) {
      walkSession(history, sessionOperations, predecessors, tally);
    }
    checkMonotonicWrites(history, predecessors, tally);
  }
  const { violations } = tally;
  return { checker: "sessions", operations, violations, undecided: [], guarantees };
}

/** @param predecessors filled in here: for each write id, the earlier writes of its session */
function walkSession(
  history: KeyHistory,
  operations: readonly (RecordedWrite | RecordedRead)[],
  predecessors: (WriteSet | undefined)[],
  tally: Tally,
): void {
  const size = history.writes.length;
  const ownWrites = new WriteSet(size);
  const seen = new WriteSet(size);
  const deletes: RecordedWrite[] = [];
  let hasWritten = false;
  let hasRead = false;
  for (const operation of operations) {
    if ("values" in operation) {
      if (hasWritten) {
        const missing = findMissingWrite(history, ownWrites, operation.past, operation.end);
        const missed = missing ?? deletes.find(({ past }) => returnsAnyWriteIn(operation, past));
        recordCheck(tally, "read-your-writes", history.key, operation, missed);
      }
      if (hasRead) {
        const missing = findMissingWrite(history, seen, operation.past, operation.end);
        recordCheck(tally, "monotonic-reads", history.key, operation, missing);
      }
      seen.addAll(operation.past);
      hasRead = true;
      continue;
    }
    if (operation.hasContext) {
      if (hasRead) {
        const missing = findMissingWrite(history, seen, operation.past, operation.call);
        recordCheck(tally, "writes-follow-reads", history.key, operation, missing);
      }
      if (hasWritten) predecessors[operation.id] = ownWrites.clone();
    }
    if (!operation.isAcknowledged) continue;
    hasWritten = true;
    if (operation.value === null) deletes.push(operation);
    else ownWrites.add(operation.id);
  }
}

function returnsAnyWriteIn({ writes }: RecordedRead, past: WriteSet): boolean {
  return writes.some((write) => write !== undefined && past.has(write.id));
}

function checkMonotonicWrites(
  history: KeyHistory,
  predecessors: readonly (WriteSet | undefined)[],
  tally: Tally,
): void {
  for (const read of history.reads) {
    const expected = new WriteSet(history.writes.length);
    for (const id of read.past.ids()) {
      const before = predecessors[id];
      if (before !== undefined) expected.addAll(before);
    }
    if (expected.isEmpty) continue;
    const missing = findMissingWrite(history, expected, read.past, read.end);
    recordCheck(tally, "monotonic-writes", history.key, read, missing);
  }
}

function recordCheck(
  { guarantees, claimed, violations }: Tally,
  guarantee: Guarantee,
  key: string,
  operation: RecordedWrite | RecordedRead,
  missing: RecordedWrite | undefined,
): void {
  guarantees[guarantee].checked++;
  if (missing === undefined) return;
  guarantees[guarantee].violated++;
  if (!claimed.includes(guarantee)) return;
  const name =
    "values" in operation
      ? `the get on line ${operation.call + 1} by ${operation.session}`
      : `the ${describeWrite(operation)} by ${operation.session}`;
  violations.push({
    key,
    message:
      `${guarantee}: ${name} does not reflect the ` +
      `${describeWrite(missing)} by ${missing.session}`,
    events: listEventNumbers([missing, operation]),
  });
}
