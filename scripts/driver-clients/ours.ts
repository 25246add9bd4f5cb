// Runs a workload through the command line of this checkout.
//
// The workload is that of `choose`, which makes at least four trials. `engines` makes one, which
// can alternate with the plain program's.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { findMetric } from "../../reports/analysis/metrics/metrics.ts";
import type { Result, Row } from "../../reports/model/result.ts";
import type { ClientsWorkload, RunValues } from "./cases.ts";
import { runProgram, withEmptyDir } from "./program.ts";

const MAIN = fileURLToPath(new URL("../../bench/cli/main.ts", import.meta.url));
/** The plain programs have the options for this size. */
const CACHE = "32MiB";

function listArgs(workload: ClientsWorkload, flags: Readonly<Record<string, string | number>>) {
  const { engine, records, valueBytes, clients, durability, shares, warmupOperations } = workload;
  const all = {
    engines: engine,
    workload: "mix",
    records,
    value: valueBytes,
    clients,
    durability,
    cache: CACHE,
    warmup: warmupOperations,
    ...(workload.batch !== undefined && { batch: workload.batch }),
    ...flags,
  };
  const properties = Object.entries(shares).map(([kind, share]) => `${kind}proportion=${share}`);
  return [
    ...["engines", "--json"],
    ...Object.entries(all).flatMap(([flag, value]) => [`--${flag}`, `${value}`]),
    ...[...properties, "skew=0", "scanlength=50"].flatMap((each) => ["--property", each]),
  ];
}

/** A run that failed ends the comparison, since leaving it out would select the good ones. */
function runRingbench(args: readonly string[], prefix: readonly string[] = []): Row {
  const { rows }: Result = JSON.parse(runProgram([...prefix, process.execPath, MAIN, ...args]));
  const [row] = rows;
  if (rows.length === 1 && row!.errors === 0 && !row!.partial && !row!.invalid) return row!;
  throw new Error(`ringbench ${args.join(" ")} gave no valid row; run it to see why`);
}

/** The rate is that of the measured time, without the syncs and compactions after it. */
export function runOurs(
  workload: ClientsWorkload,
  seconds: number,
  dir: string,
): RunValues & Pick<Row, "notes"> {
  const row = runRingbench(listArgs(workload, { time: `${seconds}s`, dir }));
  const readP99Ns = findMetric("readP99")!.read(row) ?? 0;
  return { opsPerSec: row.opsPerSec, readP99Ns, notes: row.notes };
}

export interface SyncCount {
  readonly commits: number;
  /** The calls of fsync and fdatasync by all processes of the command. */
  readonly syncs: number;
}

/** `--keep` omits the crash check, which makes further writes and needs strace itself. */
export function countSyncs(
  workload: ClientsWorkload,
  operations: number,
  parent: string,
): Promise<SyncCount> {
  return withEmptyDir(parent, (dir) => {
    const log = path.join(dir, "syncs.log");
    const strace = ["strace", "-f", "--seccomp-bpf", "-o", log, "-e", "trace=fsync,fdatasync"];
    const flags = { operations, warmup: 0, keep: path.join(dir, "kept") };
    const row = runRingbench(listArgs(workload, flags), strace);
    // A call that another thread interrupts has a second line, which begins with `<...`.
    const calls = fs.readFileSync(log, "utf8").match(/^\d+ +f(?:data)?sync\(/gm) ?? [];
    return { commits: row.operations, syncs: calls.length };
  });
}
