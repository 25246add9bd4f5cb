// Notes with a kind and a weight. Trials write them, so this file imports nothing.

/** How much a note can change the answer. */
export const Weight = {
  /** It describes a run, and appears only beside the values of that run. */
  none: 0,
  /** It completes the method, and casts no doubt. */
  detail: 1,
  /** It limits where the answer holds. */
  scope: 2,
  /** It can change which store wins, so the note is never hidden. */
  doubt: 3,
  /** The comparison is unfair or the recommendation unsafe, so the note stands out. */
  critical: 4,
} as const;

const WEIGHTS = {
  "failed-check": Weight.critical,
  failure: Weight.critical,
  partial: Weight.critical,
  invalid: Weight.critical,
  "not-comparable": Weight.critical,
  durability: Weight.critical,
  unreclaimed: Weight.critical,
  grown: Weight.critical,
  threads: Weight.critical,
  "memory-budget": Weight.critical,
  "slow-library": Weight.critical,
  "no-threads": Weight.critical,
  "page-cache": Weight.critical,
  "unreachable-nodes": Weight.critical,
  "missed-fault": Weight.critical,
  deadline: Weight.doubt,
  errors: Weight.doubt,
  unchecked: Weight.doubt,
  "unchecked-cold": Weight.doubt,
  bottleneck: Weight.doubt,
  staleness: Weight.doubt,
  "short-run": Weight.doubt,
  unsteady: Weight.doubt,
  workload: Weight.doubt,
  rival: Weight.doubt,
  driver: Weight.doubt,
  machine: Weight.doubt,
  skipped: Weight.doubt,
  names: Weight.scope,
  binding: Weight.scope,
  simulation: Weight.scope,
  "lost-updates": Weight.scope,
  scope: Weight.scope,
  unsliced: Weight.scope,
  method: Weight.detail,
  description: Weight.none,
} as const;

export type NoteKind = keyof typeof WEIGHTS;

export interface Note {
  /** A `NoteKind`, or one that a later release has added. */
  readonly kind: string;
  readonly weight: number;
  readonly text: string;
  /** A `NoteFix`, or one that a later release has added. */
  readonly fix?: string | undefined;
}

/** Advice that names a setting. Reports word it for the command that was run (text/advice.ts). */
export type NoteFix = "key-shape" | "more-cache" | "more-clients" | "more-generators";

/** A plain text is a note of the kind `description`. */
export type RowNote = Note | string;

export function createNote(kind: NoteKind, text: string, fix?: NoteFix): Note {
  return { kind, weight: WEIGHTS[kind], text, ...(fix && { fix }) };
}

/** Sorts the heaviest notes first. Among equal weights, the order of the kinds above decides. */
export function sortNotes(notes: readonly Note[]): Note[] {
  const kinds = Object.keys(WEIGHTS);
  return notes.toSorted((a, b) => {
    return b.weight - a.weight || kinds.indexOf(a.kind) - kinds.indexOf(b.kind);
  });
}

export function getNoteText(note: RowNote): string {
  return typeof note === "string" ? note : note.text;
}

/** Appends to a row's `notes`, and also to its `typedNotes` if a note is more than a text. */
export function addNotes<T extends { notes: string[]; typedNotes?: Note[] | undefined }>(
  row: T,
  notes: readonly RowNote[],
): T {
  const typedNotes = [...(row.typedNotes ?? []), ...notes.filter((it) => typeof it !== "string")];
  const texts = [...row.notes, ...notes.map(getNoteText)];
  return { ...row, notes: texts, ...(typedNotes.length > 0 && { typedNotes }) };
}
