// Checks that every command, flag, JSON field and export in surface.json still exists. Additions
// are allowed. Withdraw a name from that file only together with an upgrade step in the changelog.

import { describe, expect, test } from "vitest";
import { readExportSurface } from "./exports.ts";
import { SURFACE } from "./releases.ts";
import { readCommandSurface, readDocumentSurface } from "./surface.ts";

const commands = await readCommandSurface();
const exported = await readExportSurface();
const documents = await readDocumentSurface();

/** These were declared only to be refused, as they still are. */
const REFUSED_FLAGS = ["start --keep <value>", "choose --ttl [value]"];

const FIX = "restore it: `npm run -s record` never changes what a release has promised";

describe("the promised interface", () => {
  test("commands still accept every argument and flag", () => {
    const removed = Object.entries(SURFACE.commands).flatMap(([command, flags]) => {
      const known = commands[command];
      if (known === undefined) return [command];
      const lost = flags.filter((flag) => !known.includes(flag));
      return lost.map((flag) => `${command} ${flag}`);
    });
    expect(
      removed.filter((flag) => !REFUSED_FLAGS.includes(flag)),
      FIX,
    ).toEqual([]);
  });

  test("JSON documents still have every field, with the same types", () => {
    const changed = Object.entries(SURFACE.documents).flatMap(([document, fields]) =>
      Object.entries(fields).flatMap(([field, types]) => {
        const now = documents[document]?.[field];
        const isKept = now !== undefined && types.every((type) => now.includes(type));
        return isKept ? [] : [`${document}: ${field} was ${types.join(", ")}, is ${now ?? "gone"}`];
      }),
    );
    expect(changed, FIX).toEqual([]);
  });

  test("the package still exports every name, and classes keep every member", () => {
    const removed = Object.entries(SURFACE.exports).flatMap(([entry, names]) =>
      (["values", "types", "members"] as const).flatMap((kind) => {
        const lost = names[kind].filter((name) => !exported[entry]?.[kind].includes(name));
        return lost.map((name) => `${entry}: ${name}`);
      }),
    );
    expect(removed, FIX).toEqual([]);
  });
});
