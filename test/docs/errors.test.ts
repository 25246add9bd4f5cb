// Checks docs/reference/errors.md against the sources: its table lists exactly the error codes in
// the code, each with the exit code that the CLI uses for it.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { InvalidRowError } from "../../bench/measure/result.ts";
import { GateError, type GateErrorCode } from "../../bench/methods/gate/gate-error.ts";
import { toFailure } from "../../bench/run/failure.ts";
import { LatencyFileError } from "../../bench/staleness/latency-file.ts";
import { StoreError, type StoreErrorCode } from "../../bench/system/store-error.ts";
import { Exit } from "../../bench/system/usage.ts";
import { HistoryError, type HistoryErrorCode } from "../../cluster/checking/history.ts";
import { ClusterError, type ClusterErrorCode } from "../../cluster/errors.ts";
import { RingError, type RingErrorCode } from "../../cluster/ring/ring-error.ts";
import { StrayCallError } from "../../cluster/simulation/world/guard.ts";
import { VersioningError, type VersioningErrorCode } from "../../cluster/versioning/errors.ts";
import { EngineError, type EngineErrorCode } from "../../engines/errors.ts";
import { HistogramError, type HistogramErrorCode } from "../../reports/hdr/errors.ts";
import { ReportError, type ReportErrorCode } from "../../reports/model/document.ts";
import type { Row } from "../../reports/model/result.ts";
import { WorkloadError, type WorkloadErrorCode } from "../../workloads/errors.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const KINDS =
  "ENGINE|WORKLOAD|REPORT|HDR|HISTORY|PBS|RING|VERSION|CLUSTER|SIMULATION|GATE|STORE|MEASUREMENT";
const CODE = new RegExp(`["'\`]((?:${KINDS})_[A-Z_]+)["'\`]`, "g");
const FOLDERS = ["engines", "cluster", "workloads", "reports", "bench"];

function findCodes(text: string): string[] {
  return [...text.matchAll(CODE)].map(([, code]) => code!);
}

function findCodesInSources(): string[] {
  const files = FOLDERS.flatMap((folder) =>
    fs
      .readdirSync(path.join(ROOT, folder), { recursive: true, encoding: "utf8" })
      .filter((name) => name.endsWith(".ts"))
      .map((name) => path.join(ROOT, folder, name)),
  );
  return [...new Set(files.flatMap((file) => findCodes(fs.readFileSync(file, "utf8"))))].sort();
}

/** Returns the cells of a table's rows, without its header. */
function readTableRows(markdown: string, heading: string): string[][] {
  const section = markdown.split(`\n## ${heading}\n`)[1]?.split("\n## ")[0] ?? "";
  const rows = section.split("\n").filter((line) => line.startsWith("|"));
  return rows.slice(2).map((row) =>
    row
      .split("|")
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
}

function createError(code: string): Error {
  if (code.startsWith("ENGINE_")) return new EngineError(code as EngineErrorCode, "x");
  if (code.startsWith("WORKLOAD_")) return new WorkloadError(code as WorkloadErrorCode, "x");
  if (code.startsWith("REPORT_")) return new ReportError(code as ReportErrorCode, "x");
  if (code.startsWith("HISTORY_")) return new HistoryError(code as HistoryErrorCode, 1, "x");
  if (code.startsWith("RING_")) return new RingError(code as RingErrorCode, "x");
  if (code.startsWith("VERSION_")) return new VersioningError(code as VersioningErrorCode, "x");
  if (code.startsWith("CLUSTER_")) return new ClusterError(code as ClusterErrorCode, "x");
  if (code.startsWith("PBS_")) return new LatencyFileError(1, "x");
  if (code.startsWith("GATE_")) return new GateError(code as GateErrorCode, "x");
  if (code.startsWith("STORE_")) return new StoreError(code as StoreErrorCode, "x");
  if (code.startsWith("SIMULATION_")) return new StrayCallError("x");
  if (code.startsWith("MEASUREMENT_")) return new InvalidRowError({} as Row);
  return new HistogramError(code as HistogramErrorCode, "x");
}

const page = fs.readFileSync(path.join(ROOT, "docs", "reference", "errors.md"), "utf8");
const rows = readTableRows(page, "Codes");
const listed = rows.map(([code]) => findCodes(code!)[0] ?? `no code in ${code}`);

describe("the table of error codes", () => {
  test("lists every current code in the sources exactly once, and no other", () => {
    expect(listed.toSorted()).toEqual(findCodesInSources());
  });

  test.each(rows)("%s has a cause, advice and the correct exit code", (code, ...cells) => {
    const [cause, advice, exit] = cells;
    expect(cells).toHaveLength(3);
    expect(cause).toMatch(/\.$/);
    expect(advice).toMatch(/\.$/);
    expect(Number(exit)).toBe(toFailure(createError(findCodes(code!)[0]!)).exit);
  });
});

test("the table of exit codes lists every exit code", () => {
  const exits = readTableRows(page, "Exit codes").map(([exit]) => Number(exit));
  expect(exits).toEqual(Object.values(Exit).sort((a, b) => a - b));
});

test("the files that docs/reference/errors.md links to exist", () => {
  for (const [, target] of page.matchAll(/\]\(([^)#]+)\)/g)) {
    expect(fs.existsSync(path.join(ROOT, "docs", "reference", target!)), target).toBe(true);
  }
});
