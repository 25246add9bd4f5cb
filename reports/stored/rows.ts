// Reads the stores and the notes of a result.

import type { Result, Row } from "../model/result.ts";
import { createNote, type Note, type NoteKind } from "../model/row/row-notes.ts";
import type { Store } from "../model/row/store.ts";

type StoreFields = Pick<Row, "engine" | "store">;

/** A row needs no `store` if its key is only the name of an engine. */
export function getStore({ engine, store }: StoreFields): Store {
  return store ?? { engine };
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

/** Returns every note of the row, in the order of its `notes`. */
function listRowNotes({ notes, typedNotes = [] }: Row): Note[] {
  return notes.map((text) => {
    return typedNotes.find((note) => note.text === text) ?? createNote("description", text);
  });
}

export function listNotesOfKind(rows: readonly Row[], kind: NoteKind): Note[] {
  return rows.flatMap(listRowNotes).filter((note) => note.kind === kind);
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
