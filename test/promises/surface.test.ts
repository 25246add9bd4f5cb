// Checks that every command, flag, JSON field and export of each release still exists. Additions
// are allowed.

import { describe, expect, test } from "vitest";
import { readExportSurface } from "./exports.ts";
import { RELEASES } from "./releases.ts";
import { readCommandSurface, readDocumentSurface } from "./surface.ts";

const commands = await readCommandSurface();
const exported = await readExportSurface();
const documents = await readDocumentSurface();

const FIX = "restore it: `npm run -s record` never changes what a release has promised";

describe.each(RELEASES)("the interface of release $commit", (release) => {
  test("commands still accept every argument and flag", () => {
    const removed = Object.entries(release.commands).flatMap(([command, flags]) => {
      const known = commands[command];
      if (known === undefined) return [command];
      return flags.filter((flag) => !known.includes(flag)).map((flag) => `${command} ${flag}`);
    });
    expect(removed, FIX).toEqual([]);
  });

  test("JSON documents still have every field, with the same types", () => {
    const changed = Object.entries(release.documents).flatMap(([document, fields]) =>
      Object.entries(fields).flatMap(([field, types]) => {
        const now = documents[document]?.[field];
        const isKept = now !== undefined && types.every((type) => now.includes(type));
        return isKept ? [] : [`${document}: ${field} was ${types.join(", ")}, is ${now ?? "gone"}`];
      }),
    );
    expect(changed, FIX).toEqual([]);
  });

  test("the package still exports every name, and classes keep every member", () => {
    const removed = Object.entries(release.exports).flatMap(([entry, names]) =>
      (["values", "types", "members"] as const).flatMap((kind) => {
        const lost = names[kind].filter((name) => !exported[entry]?.[kind].includes(name));
        return lost.map((name) => `${entry}: ${name}`);
      }),
    );
    expect(removed, FIX).toEqual([]);
  });
});
