// Checks that every command, flag, JSON field and export of each release still exists. Additions
// are allowed. The exceptions were undocumented, and the changelog has their upgrade steps.

import { describe, expect, test } from "vitest";
import { readExportSurface } from "./exports.ts";
import { RELEASES } from "./releases.ts";
import { readCommandSurface, readDocumentSurface } from "./surface.ts";
import withdrawnExports from "./withdrawn-exports.json" with { type: "json" };

const commands = await readCommandSurface();
const exported = await readExportSurface();
const documents = await readDocumentSurface();

const WITHDRAWN_EXPORTS: Readonly<Record<string, readonly string[]>> = withdrawnExports;
const WITHDRAWN_FLAGS: Readonly<Record<string, readonly string[]>> = {
  start: ["--concurrency"],
  choose: ["--writes", "--cache-bytes", "--concurrency"],
  engines: ["--reads", "--writes", "--cache-bytes", "--max-time", "--value-size", "--concurrency"],
  quorum: ["--max-time", "--value-size", "--concurrency"],
  "ycsb load": ["--reads", "--writes", "--cache-bytes"],
  "ycsb run": ["--reads", "--writes", "--cache-bytes"],
};

/** These were declared only to be refused, as they still are. */
const REFUSED_FLAGS = ["start --keep <value>", "choose --ttl [value]"];

const FIX = "restore it: `npm run -s record` never changes what a release has promised";

describe.each(RELEASES)("the interface of release $commit", (release) => {
  test("commands still accept every argument and flag", () => {
    const removed = Object.entries(release.commands).flatMap(([command, flags]) => {
      const known = commands[command];
      if (known === undefined) return [command];
      const withdrawn = (WITHDRAWN_FLAGS[command] ?? []).map((flag) => `${flag} <value>`);
      const lost = flags.filter((flag) => !known.includes(flag) && !withdrawn.includes(flag));
      return lost.map((flag) => `${command} ${flag}`);
    });
    expect(
      removed.filter((flag) => !REFUSED_FLAGS.includes(flag)),
      FIX,
    ).toEqual([]);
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
        const promised = names[kind].filter((name) => {
          return !WITHDRAWN_EXPORTS[entry]?.includes(name.split(".")[0]!);
        });
        const lost = promised.filter((name) => !exported[entry]?.[kind].includes(name));
        return lost.map((name) => `${entry}: ${name}`);
      }),
    );
    expect(removed, FIX).toEqual([]);
  });
});
