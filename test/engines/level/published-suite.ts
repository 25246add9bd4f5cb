// Runs abstract-level's published test suite, unchanged, on a RingbenchLevel database, and counts
// the results.

import { once } from "node:events";
import { fileURLToPath } from "node:url";
// @ts-expect-error The suite is published without declarations.
import suite from "abstract-level/test/index.js";
import tape from "tape";
import type { RingbenchLevel } from "../../../engines/level/level.ts";

export interface SuiteResult {
  readonly tests: number;
  readonly passed: number;
  /** One line per failed assertion, with its test, the expected value and the source location. */
  readonly failures: readonly string[];
  readonly skipped: number;
}

/** The fields of a tape result row that are used here. */
interface Row {
  readonly type: "test" | "assert" | "end";
  readonly id?: number;
  readonly test?: number;
  readonly name?: string;
  readonly ok?: boolean;
  readonly skip?: unknown;
  readonly todo?: unknown;
  readonly expected?: unknown;
  readonly actual?: unknown;
  readonly error?: unknown;
}

/** Creates a database in a new location, with the options that a test passes. */
export type Factory = (options?: object) => RingbenchLevel;

/** Runs the entire suite, on databases and on their sublevels, and then closes the databases. */
export async function runPublishedSuite(create: Factory): Promise<SuiteResult> {
  const databases: RingbenchLevel[] = [];
  const harness = tape.createHarness();
  const rows = harness.createStream({ objectMode: true });
  suite({
    test: harness,
    factory(options?: object) {
      const database = create(options);
      databases.push(database);
      return database;
    },
  });
  const names = new Map<number | undefined, string>();
  const failures: string[] = [];
  let passed = 0;
  let skipped = 0;
  rows.on("data", (row: Row) => {
    if (row.type === "test") names.set(row.id, String(row.name));
    if (row.type !== "assert") return;
    if (row.skip || row.todo) skipped++;
    else if (row.ok) passed++;
    else failures.push(formatFailure(names.get(row.test), row));
  });
  await once(rows, "end");
  // Sublevel tests close only the sublevel, and one test leaves a database whose close fails.
  await Promise.allSettled(databases.map((database) => database.close()));
  return { tests: names.size, passed, failures, skipped };
}

function formatFailure(test: string | undefined, row: Row): string {
  const root = fileURLToPath(new URL("../../../", import.meta.url));
  const stack = row.error instanceof Error ? String(row.error.stack) : "";
  const where = stack.split("\n").find((line) => line.includes("abstract-level/test/")) ?? "";
  return (
    `${test}: ${row.name}: expected ${JSON.stringify(row.expected)}, ` +
    `got ${JSON.stringify(row.actual)} ${where.trim().replaceAll(root, "")}`
  );
}
