// Recognises the files that ringbench writes, so that an output replaces only its own kind.
//
// A pattern must also match what every earlier release wrote, so it names only the start of a
// format. Source code, traces and other inputs are protected because they match no pattern.

import fs from "node:fs";

export interface FileKind {
  /** Completes the sentence "The file is not ...". */
  readonly name: string;
  /** Set if the command may only read the file, and checks the access itself. */
  readonly mayBeReadOnly?: true;
  /** @param start the first 64 KiB of the file as UTF-8, without leading white space; not empty */
  matches(start: string, file: string): boolean;
}

/** Creates the kind of the files whose start matches all patterns. */
function defineKind(name: string, ...patterns: readonly RegExp[]): FileKind {
  return { name, matches: (start) => patterns.every((pattern) => pattern.test(start)) };
}

const JOURNAL_START = '{"experiment":';

/** Matches a report that has this suite, and no other. */
function defineJunitKind(suite: string): FileKind {
  const start = String.raw`^(?:<\?xml[^>]*>\s*)?(?:<testsuites[^>]*>\s*)?`;
  const pattern = new RegExp(`${start}<testsuite name="${suite}"(?!.*<testsuite )`, "s");
  return defineKind(`a JUnit report of ${suite}`, pattern);
}

export const FILE_KINDS = {
  result: defineKind(
    "a result of ringbench",
    /^\{/,
    // `jq --sort-keys` moves the version to the end of the file, and the command near its start.
    // A result that was cut off early is recognised too, since its journal can replace it.
    /"schemaVersion":\s*\d+,\s*"kind":|^\{(?:"sche[^}]{0,20})?$|"command":\s*\[\s*"ringbench"/,
  ),
  simResult: defineKind("a result of sim", /^\{\s*"schemaVersion":\s*\d+,\s*"kind":\s*"sim"/),
  page: defineKind(
    "a report of ringbench",
    /^<!doctype html>/i,
    /name="color-scheme" content="light dark"[\s/]*>\s*<link rel="icon" href="data:,"/,
  ),
  table: defineKind(
    "a table of ringbench",
    /^(?:result,engine,benchmark|(?:setting,)?result,kind,startedAt|file,tool,benchmark),/,
  ),
  claims: defineKind("a table of claims", /^\| claim +\| verdict +\|/),
  gateJunit: defineJunitKind("ringbench gate"),
  claimsJunit: defineJunitKind("ringbench claims"),
  costProfile: defineKind("a cost profile", /^\{/, /"format":\s*"ringbench-costs-/),
  copyMark: defineKind("the mark of a copied result", /^ringbench report copied /),
  gateHistory: {
    name: "a ringbench history",
    mayBeReadOnly: true,
    // SQLite refuses any other file itself, but takes a file of one byte for an empty database.
    matches: (_, file) => fs.statSync(file).size > 1,
  },
  intervalLog: defineKind("a histogram log of ringbench", /^#(?:ringbench|\[Logging for): /),
  percentiles: defineKind("a percentile distribution", /^Value +Percentile +TotalCount /),
  profile: defineKind("a CPU profile", /^\{/, /"callFrame":/),
  history: defineKind("a client history", /^\{/, /^.*"process":/),
  journal: {
    name: "a journal of ringbench",
    // A crash may have cut off the first line anywhere.
    matches: (start) => JOURNAL_START.startsWith(start.slice(0, JOURNAL_START.length)),
  },
  lock: { name: "the empty lock file of ringbench", matches: () => false },
  traceModel: defineKind("a trace model", /^\{/, /"ringbench-trace-model"/),
  traceDescription: defineKind("the description of a trace", /^\{/, /"recordedCount":/),
  // Skia draws the charts. An editor that saves one of them writes another header.
  svg: defineKind("a chart of ringbench", /^<\?xml [^>]*" \?>\s*<svg [^>]*width="[\d.]+mm"/),
  pdf: defineKind("a chart of ringbench", /^%PDF-/, /\/Producer \(Skia\/PDF/),
  csv: defineKind(
    "the data of a chart",
    /^(?:(?:store|line,[^\n]*),median,lowest,highest|setting,stalePercent,)/,
  ),
  bencherJson: defineKind(
    "an export for Bencher",
    /^\{\s*(?:\}\s*$|"(?:[^"\\]|\\.)*":\s*\{\s*"[^"]*":\s*\{\s*"value":[^,]*,\s*"lower_value":)/,
  ),
  actionJson: defineKind(
    "an export for github-action-benchmark",
    /^\[\s*(?:\]\s*$|\{\s*"name":(?=[\s\S]*"extra":\s*"\d+ runs?"))/,
  ),
  ycsbExport: defineKind("an export of YCSB", /^(?:\[OVERALL\], |\[?\s*\{\s*"metric"\s*:)/),
  // Ours are P-256 keys in PKCS #8, whose encoding has this fixed start. They end without the line
  // break that OpenSSL writes, which is all that distinguishes them from its P-256 keys.
  privateKey: defineKind(
    "a private key that ringbench created",
    /^-----BEGIN PRIVATE KEY-----\nMIGHAgEAMBMGByqGSM49AgEGCCqGSM49AwEH[^-]*-----END [A-Z ]*-----$/,
  ),
} as const satisfies Record<string, FileKind>;
