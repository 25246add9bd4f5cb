// `ringbench quorum --calibrate`: fits the cost profile of an engine, and saves it.

import path from "node:path";
import { loadEngine } from "../../../../engines/registry.ts";
import { saveFile } from "../../../../engines/storage/save-file.ts";
import { formatDigits, quoteShellArg } from "../../../../reports/format.ts";
import type { CostProfile } from "../../../../reports/model/cost-profile.ts";
import { formatPlainTable } from "../../../../reports/text/layout/table.ts";
import { getMedianSyncUs } from "../../../costs/profile.ts";
import { calibrateCosts } from "../../../methods/calibrate/calibrate.ts";
import { makeFolders } from "../../../system/data-dir.ts";
import { checkDataFolder, checkFolder } from "../../../system/folders.ts";
import { FILE_KINDS } from "../../../system/output/file-kinds.ts";
import { guardOutputs } from "../../../system/output/outputs.ts";
import { Exit, UsageError } from "../../../system/usage.ts";
import type { CliContext } from "../../context.ts";
import { InterruptibleDisplay } from "../../terminal/interruptible-display.ts";
import { provideNamedEngines } from "../../terminal/named-engines.ts";
import { printLines } from "../../terminal/print-lines.ts";
import type { QuorumFlags } from "./flags.ts";

const NOISY_ERROR = 0.3;

export async function runCalibration(
  context: CliContext,
  { engine, out = "results", json }: QuorumFlags,
): Promise<Exit> {
  if (engine.includes(","))
    throw new UsageError(`--calibrate fits one engine, got ${engine}; run it once for each`);
  checkFolder("--out", out);
  await provideNamedEngines(context, [engine]);
  const { name } = await loadEngine(engine);
  const entry = {
    name: `costs-${name.replace(/[^\w.-]/g, "_")}.json`,
    kind: FILE_KINDS.costProfile,
  };
  const file = path.join(out, entry.name);
  guardOutputs([{ label: "--out", dir: out, entries: [entry] }]);
  const dataParent = checkDataFolder(context, "--out", out);
  using display = new InterruptibleDisplay(context);
  context.warn(`calibrating ${engine} on three local nodes for about a minute; run nothing else`);
  const profile = await calibrateCosts({
    ...{ engine, dataParent, clock: context.clock, timer: context.timer },
    signal: display.signal,
    onProgress: (text, fraction) => display.showStatus(text, fraction),
  });
  display.clear();
  if (profile === undefined) {
    context.warn("interrupted: no profile was written");
    return Exit.interrupted;
  }
  makeFolders(out);
  saveFile(file, `${JSON.stringify(profile)}\n`);
  const args = ["quorum", "--engine", engine, "--costs", file].map(quoteShellArg);
  if (profile.error.throughput > NOISY_ERROR)
    context.warn("the error is large; if the machine was busy, calibrate again when it is idle");
  if (json) context.out(`${JSON.stringify(profile)}\n`);
  else printLines(context, formatProfile(profile));
  context.warn(`profile: ${file}`);
  context.warn(`next, to simulate nodes with it: ${context.program} ${args.join(" ")}`);
  return Exit.ok;
}

function formatProfile(profile: CostProfile): string[] {
  const { engine, cpu, error, ...costs } = profile;
  const rows = [
    ["waking after 1 ms", costs.wakeUs],
    ["a read of a socket", costs.socketReadUs],
    ["a sent frame", costs.frameUs],
    ["a received message", costs.messageUs],
    ["a client's request", costs.requestUs],
    ["a write", costs.writeUs],
    ["a commit of writes", costs.commitUs],
    ["1000 bytes, sent or received", costs.kilobyteUs],
    ["a sync (median wait)", getMedianSyncUs(profile)],
  ] as const;
  const cells = rows.map(([text, us]) => [`  ${text}`, `${formatDigits(us)} µs`]);
  const [throughput, p50, p99] = [error.throughput, error.p50, error.p99].map((fraction) => {
    return `${Math.round(100 * fraction)} %`;
  });
  return [
    `Costs of a node with ${engine} on ${cpu}:`,
    ...formatPlainTable({ head: [], rows: cells }),
    "On other loads, the median error of the simulation against these nodes was " +
      `${throughput} in throughput, ${p50} in p50 and ${p99} in p99.`,
  ];
}
