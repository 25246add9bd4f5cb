// Reads the stores and the notes of a result. Earlier releases stored both only as texts, and only
// this folder takes such texts apart.

import type { Result, Row } from "../model/result.ts";
import { createNote, type Note, type NoteKind } from "../model/row/row-notes.ts";
import type { Store } from "../model/row/store.ts";
import { getKeyEngine } from "./store-keys.ts";

type StoreFields = Pick<Row, "engine" | "store" | "cluster" | "factors">;

export function getStore(row: StoreFields): Store {
  return row.store ?? deriveStore(row);
}

/** Returns the declared name, and the version if that distinguishes it: `fjall@3.1.9`. */
export function formatVersionedEngine({ engine, version }: Store): string {
  return version === undefined ? engine : `${engine}@${version}`;
}

/** Returns the label of a row's engine, or else its name. */
export function getEngineLabel(row: StoreFields): string {
  const store = getStore(row);
  return store.label ?? formatVersionedEngine(store);
}

/** Returns `plainBenchmark` for a row of `choose` or `start`, of any release. */
export function findPlainBenchmark(row: Row): string | undefined {
  const { plainBenchmark, benchmark, factors = {} } = row;
  if (plainBenchmark !== undefined) return plainBenchmark;
  const labels = Object.entries(factors).map(([name, value]) => `${name} ${value}`);
  if (labels.length === 0 || labels.some((label) => !benchmark.includes(label))) return undefined;
  return benchmark
    .split(", ")
    .filter((part) => !labels.includes(part))
    .join(", ");
}

/** Returns every note of the row, in the order of its `notes`. */
function listRowNotes({ store, engine, notes, typedNotes = [] }: Row): Note[] {
  return notes.map((text) => {
    const kind = store === undefined ? deriveNoteKind(text, engine) : "description";
    return typedNotes.find((note) => note.text === text) ?? createNote(kind, text);
  });
}

export function listNotesOfKind(rows: readonly Row[], kind: NoteKind): Note[] {
  return rows.flatMap(listRowNotes).filter((note) => note.kind === kind);
}

/** The key of a cluster that has no label, as in `lsm x3 n3 QUORUM`. */
const CLUSTER_KEY = /^(.+?) x\d+ n\d+(?: |$)/;

function deriveStore({ engine: key, cluster, factors = {} }: StoreFields): Store {
  const [named = "", ...assignments] = key.split(/ (?=[A-Za-z]\w*=)/);
  const settings = assignments.map((text) => /^(\w+)=(.*?)(?:#\d+)?$/s.exec(text)!.slice(1));
  const aliases = [factors.cluster, factors.keyspace, factors.consistency]
    .flatMap((alias) => (alias === undefined ? [] : String(alias)))
    .filter((alias) => named.includes(` ${alias}`));
  const unaliased = named.slice(0, named.length - ["", ...aliases].join(" ").length);
  const name = (cluster && CLUSTER_KEY.exec(named)?.[1]) ?? unaliased;
  const engine = getKeyEngine(name);
  return {
    engine,
    ...(name !== engine && { label: name }),
    ...(aliases.length > 0 && { aliases }),
    ...(settings.length > 0 && { settings: Object.fromEntries(settings) }),
  };
}

/** The beginnings of the notes that earlier releases wrote. */
const FORMER_NOTES: readonly (readonly [string, NoteKind])[] = [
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

function deriveNoteKind(text: string, engine: string): NoteKind {
  if (text.startsWith(`${engine} warns: `)) return "rival";
  return FORMER_NOTES.find(([start]) => text.startsWith(start))?.[1] ?? "description";
}

/** The warning in the wording of each release. All other warnings are about the machine. */
const CHECKOUT_WARNINGS: readonly string[] = [
  "the checkout has uncommitted changes",
  "the checkout differs from its commit",
];

/** Whether a warning of a result's environment only repeats its `gitDirty`. */
export function isCheckoutWarning(text: string): boolean {
  return CHECKOUT_WARNINGS.includes(text);
}

/** Returns the notes that a result stores outside its rows. */
export function listStoredNotes({ environment, rows, typedNotes = [] }: Result): Note[] {
  const typed = [...typedNotes, ...listNotesOfKind(rows, "rival")];
  const isSimulated = rows.length > 0 && rows.every(({ target }) => target === "sim");
  const untyped = environment.warnings
    .filter((text) => typed.every((note) => note.text !== text))
    .map((text) => {
      const isHarmless = isSimulated || isCheckoutWarning(text);
      return createNote(isHarmless ? "method" : "machine", text);
    });
  return [...typed, ...untyped];
}

/** Whether the `text` of an answer only introduces several answers, which are in `about`. */
export function isAnswerList({ text, isList }: NonNullable<Result["answer"]>): boolean {
  return isList ?? text.endsWith(":");
}
