// Brings a stored result into today's form, once, when it is read. Earlier releases stored some
// facts only inside texts, and only this file takes such texts apart.
//
// Invariants:
//  I1. An upgrade changes no measured value and no verdict, and nothing that the address of a
//      result or the fingerprints of its rows depend on.
//  I2. It adds no field that says how a row was measured, such as `threads` or `costsRevision`,
//      because their absence is what keeps unlike rows apart. Nor does it mark code as public.
//  I3. A second upgrade changes nothing, since copies and sites store upgraded results.

import type { Choice } from "../model/choice.ts";
import type { ClaimCase } from "../model/claims.ts";
import type { Result, Row } from "../model/result.ts";
import { createNote, type NoteKind } from "../model/row/row-notes.ts";
import type { Store } from "../model/row/store.ts";
import { getKeyEngine } from "./store-keys.ts";

export function upgradeResult(result: Result): Result {
  const { choices, claims, answer } = result;
  const rows = result.rows.map(upgradeRow).map((row) => (choices ? addPlainBenchmark(row) : row));
  return {
    ...result,
    rows,
    ...(choices && { choices: upgradeChoices(choices, rows) }),
    ...(claims && { claims: claims.map(upgradeClaim) }),
    ...(answer && { answer: upgradeAnswer(answer, result.quorumAdvice) }),
  };
}

/** For a row outside a result, as in a journal. */
export function upgradeRow(row: Row): Row {
  // The kinds of notes have been recorded for as long as `store` has.
  return addBinding(row.store === undefined ? addNoteKinds(addStore(row)) : row);
}

/** The key of a cluster that has no label, as in `lsm x3 n3 QUORUM`. */
const CLUSTER_KEY = /^(.+?) x\d+ n\d+(?: |$)/;

function addStore(row: Row): Row {
  const { engine: key, cluster, factors = {} } = row;
  if (getKeyEngine(key) === key) return row;
  const [named = "", ...assignments] = key.split(/ (?=[A-Za-z]\w*=)/);
  const settings = assignments.map((text) => /^(\w+)=(.*?)(?:#\d+)?$/s.exec(text)!.slice(1));
  const aliases = [factors.cluster, factors.keyspace, factors.consistency]
    .flatMap((alias) => (alias === undefined ? [] : String(alias)))
    .filter((alias) => named.includes(` ${alias}`));
  const unaliased = named.slice(0, named.length - ["", ...aliases].join(" ").length);
  const name = (cluster && CLUSTER_KEY.exec(named)?.[1]) ?? unaliased;
  const engine = getKeyEngine(name);
  const store: Store = {
    engine,
    ...(name !== engine && { label: name }),
    ...(aliases.length > 0 && { aliases }),
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
  };
  return { ...row, store };
}

/** The beginnings of the notes that had no recorded kind. */
const NOTE_STARTS: readonly (readonly [string, NoteKind])[] = [
  ["lost writes and stale reads were not checked", "unchecked"],
  ["unreachable nodes: ", "unreachable-nodes"],
  ["trace: ", "workload"],
  ["workload file: ", "workload"],
  ["its memtables and block cache have ", "memory-budget"],
  ["its library is slowed by ", "slow-library"],
  ["its driver was built from other sources", "driver"],
  ["overhead not measured", "driver"],
  ["the concurrent writes of a thread's clients were gathered", "scope"],
];

function addNoteKinds(row: Row): Row {
  const { engine, notes, typedNotes = [] } = row;
  const starts = [[`${engine} warns: `, "rival"] as const, ...NOTE_STARTS];
  const untyped = notes.filter((text) => typedNotes.every((note) => note.text !== text));
  const added = untyped.flatMap((text) => {
    const kind = starts.find(([start]) => text.startsWith(start))?.[1];
    return kind === undefined ? [] : createNote(kind, text);
  });
  return added.length === 0 ? row : { ...row, typedNotes: [...typedNotes, ...added] };
}

/** By engine: its binding, and how its version began. */
const BINDINGS = new Map([
  ["leveldb", { binding: "classic-level", version: "classic-level " }],
  ["lmdb", { binding: "lmdb", version: "lmdb " }],
  ["rocksdb", { binding: "@nxtedition/rocksdb", version: "@nxtedition/rocksdb " }],
  ["sqlite", { binding: "node:sqlite", version: "SQLite " }],
]);

function addBinding(row: Row): Row {
  const known = BINDINGS.get(row.store?.engine ?? row.engine);
  if (row.binding !== undefined || row.external || known === undefined) return row;
  // A rival may have the same name. A cluster of processes has the version of ringbench.
  const isBuiltIn = row.engineVersion.startsWith(known.version) || row.target === "processes";
  return isBuiltIn ? { ...row, binding: known.binding } : row;
}

/** `choose` and `start` put the factors of a row into the name of its benchmark. */
function addPlainBenchmark(row: Row): Row {
  const { plainBenchmark, benchmark, factors = {} } = row;
  const labels = Object.entries(factors).map(([name, value]) => `${name} ${value}`);
  const hasLabels = labels.length > 0 && labels.every((label) => benchmark.includes(label));
  if (plainBenchmark !== undefined || !hasLabels) return row;
  const plain = benchmark.split(", ").filter((part) => !labels.includes(part));
  return { ...row, plainBenchmark: plain.join(", ") };
}

type Choices = NonNullable<Result["choices"]>;

/** The published form of any release leaves the bindings of a choice to the rows. */
function upgradeChoices(choices: Choices, trials: readonly Row[]): Choices {
  const bindings = new Map(trials.map(({ engine, binding }) => [engine, binding]));
  const upgradeChoiceRow = (row: Choice["rows"][number]) => {
    const { operations, deviceBytesRead } = row;
    const binding = bindings.get(row.engine);
    const hasTotals = operations && deviceBytesRead !== undefined;
    const hasMedian = row.deviceBytesReadPerOperation !== undefined;
    return {
      ...row,
      ...(binding !== undefined && { binding }),
      ...(hasTotals && !hasMedian && { deviceBytesReadPerOperation: deviceBytesRead / operations }),
    };
  };
  const entries = Object.entries(choices).map(([workload, choice]) => {
    return [workload, { ...choice, rows: choice.rows.map(upgradeChoiceRow) }];
  });
  return Object.fromEntries(entries);
}

type Claim = NonNullable<Result["claims"]>[number];

function upgradeClaim(claim: Claim): Claim {
  const { cases } = claim;
  return { ...addFailedCheck(claim), ...(cases && { cases: cases.map(addFailedCheck) }) };
}

function addFailedCheck<T extends ClaimCase>(outcome: T): T {
  const found = /^not comparable: ((?:wrong result|not durable): .*)/s.exec(outcome.reason ?? "");
  return found === null ? outcome : { failedCheck: found[1], ...outcome };
}

type Answer = NonNullable<Result["answer"]>;

const LOSS_WARNING = " It can lose acknowledged writes.";

/** Before it had `caveats`, an answer mentioned the loss of writes only among its details. */
function upgradeAnswer(answer: Answer, quorumAdvice: Result["quorumAdvice"] = []): Answer {
  const [{ caveats, settings = [] } = {}, other] = quorumAdvice;
  const best = settings.find(({ status }) => status === "recommended");
  const isUnsaid = other === undefined && caveats === undefined && best?.isDurable === false;
  const { text } = answer;
  return {
    ...answer,
    ...(isUnsaid && !text.includes(LOSS_WARNING) && { text: text + LOSS_WARNING }),
    ...(text.endsWith(":") && { isList: true }),
  };
}
