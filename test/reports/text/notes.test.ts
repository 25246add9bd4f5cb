import { expect, test } from "vitest";
import { createNote, type NoteKind } from "../../../reports/model/row/row-notes.ts";
import { findExplanation, listNotes, selectShownNotes } from "../../../reports/text/notes.ts";
import { ENVIRONMENT, makeResult, makeRow } from "../fixture.ts";
import { listNoteTexts } from "../list-note-texts.ts";

/** The text of each note is its kind. */
const createNotes = (kinds: readonly NoteKind[]) => kinds.map((kind) => createNote(kind, kind));

test("notes are ordered by how much they can change the answer", () => {
  const typedNotes = createNotes(["method", "machine", "scope", "memory-budget", "deadline"]);
  expect(listNoteTexts([makeResult([], { typedNotes })])).toEqual([
    ...["memory-budget", "deadline", "machine", "scope", "method"],
  ]);
});

test("a text appears once, with the greatest weight that it was given", () => {
  const typedNotes = (["scope", "durability", "scope"] as const).map((it) => createNote(it, "a"));
  const environment = { ...ENVIRONMENT, warnings: ["a", "b", "b"] };
  expect(listNotes([makeResult([], { typedNotes, environment })])).toEqual([
    createNote("durability", "a"),
    createNote("machine", "b"),
  ]);
});

test("the notes of several results begin with their labels", () => {
  const result = makeResult([], { typedNotes: createNotes(["scope"]) });
  expect(listNoteTexts([result, result], ["old", "new"])).toEqual([
    expect.stringContaining("not interleaved"),
    "old: scope",
    "new: scope",
  ]);
});

test.each<[string, NoteKind[], number]>([
  ["at most three", ["failure", "deadline", "machine", "binding", "scope"], 3],
  [
    "every one that can change the answer",
    ["failure", "invalid", "durability", "machine", "skipped", "binding"],
    5,
  ],
  ["no detail of the method", ["scope", "method"], 1],
])("of the notes, the terminal shows %s", (_, kinds, count) => {
  const notes = createNotes(kinds);
  expect(selectShownNotes(notes)).toEqual(notes.slice(0, count));
});

test("a critical note of a later release is shown, and has no explanation", () => {
  const later = { kind: "constructor", weight: 4, text: "later" };
  const typedNotes = [...createNotes(["machine", "errors", "deadline"]), later];
  expect(selectShownNotes(listNotes([makeResult([], { typedNotes })]))).toContainEqual(later);
  expect(findExplanation(later)).toBeUndefined();
});

test("abbreviated names are spelled out, and shown only if there are several", () => {
  const keys = ["a", "b"].map((each) => `lsm options=${each.repeat(50)}`);
  const listNameNotes = (engines: readonly string[]) => {
    const notes = listNotes([makeResult(engines.map((engine) => makeRow({ engine })))]);
    return notes.filter(({ text }) => text.includes("(custom)"));
  };
  expect(listNameNotes(keys)).toEqual(
    keys.map((key, i) => createNote("names", `lsm (custom) #${i + 1} is ${key}`)),
  );
  expect(listNameNotes([keys[0]!])).toEqual([createNote("method", `lsm (custom) is ${keys[0]}`)]);
});

test("settings that no name shows are stated", () => {
  const rows = [
    { ...makeRow({ engine: "pebble" }), store: { engine: "pebble" } },
    { ...makeRow({ engine: "plain" }), store: { engine: "lsm", label: "plain" } },
  ];
  const engineSettings = { pebble: { compression: "off" }, lsm: { compress: false } };
  const notes = listNotes([makeResult(rows, { config: { engineSettings } })]);
  expect(notes.filter(({ kind }) => kind === "names")).toEqual([
    createNote("names", "pebble has compression=off."),
  ]);
});

test("the note on a large growth is never hidden", () => {
  const notes = listNotes([makeResult([{ ...makeRow(), growthFactor: 3 }])]);
  const others = ["a", "b", "c"].map((text) => createNote("failure", text));
  expect(selectShownNotes([...others, ...notes])[others.length]!.text).toMatch(/^Inserts grew/);
});

test.each(["page-cache", "unchecked-cold"] as const)("a row's note on %s is shown", (kind) => {
  const note = createNote(kind, "the store was not cold");
  const row = makeRow({ over: { notes: [note.text], typedNotes: [note] } });
  const shown = selectShownNotes(listNotes([makeResult([row])]));
  expect(shown.map(({ text }) => text)).toContain("hashlog: the store was not cold.");
});
