// `ringbench verify DIR`: checks a data folder completely without changing it.

import { Command } from "commander";
import {
  type FolderNote,
  type FolderProblem,
  type FolderReport,
  verifyFolder,
} from "../../../engines/verify/verify-folder.ts";
import { formatBytes, formatCount, formatCountWithNoun } from "../../../reports/format.ts";
import type { VerifyDocument } from "../../../reports/model/commands/verify.ts";
import type { CliContext } from "../../cli/context.ts";
import { ProgressDisplay } from "../../cli/terminal/progress-display.ts";
import { readFolderMarker } from "../../stores/cluster/cluster-folder.ts";
import { CLUSTER_FORMAT } from "../../stores/cluster/cluster-mark.ts";
import { checkReadable } from "../../system/folders.ts";
import { Exit, UsageError } from "../../system/usage.ts";
import { findClusterProblems, isClusterFolder, listStoreFolders } from "./cluster-problems.ts";

const EXAMPLE = `
Examples:
  $ ringbench verify results/ycsb/hashlog
  $ ringbench verify /var/lib/store --json

Works for the folder of a ringbench engine, of a node, or of a cluster with all its nodes. Lists
every damaged file, with its first corruption. \`ringbench repair\` salvages the rest, and lists
all losses. Memory use does not depend on the size of the folder.
Exit code 1 if there is damage.`;

interface VerifyFlags {
  readonly json?: true;
}

export function createVerifyCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("verify")
    .argument("[dir]", "the data folder")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action(async (dir: string | undefined, flags: VerifyFlags) => {
      if (dir === undefined) throw new UsageError("verify requires <dir>, a data folder");
      done(await verify(context, dir, flags));
    });
}

async function verify(context: CliContext, dir: string, flags: VerifyFlags): Promise<Exit> {
  checkReadable(dir);
  const display = new ProgressDisplay(context);
  let report: VerifiedFolder;
  try {
    // No progress fraction is shown, since some files are read several times.
    const onProgress = (bytesRead: number, totalBytes: number) => {
      const text = `read ${formatBytes(bytesRead)}; the folder holds ${formatBytes(totalBytes)}`;
      display.showStatus(text);
    };
    const check = (storeDir: string) => verifyFolder({ dir: storeDir, onProgress });
    report = isClusterFolder(dir) ? await verifyCluster(dir, check) : await check(dir);
  } finally {
    display.clear();
  }
  const { liveRecords, stores, ...rest } = report;
  const document: VerifyDocument = {
    schemaVersion: 1,
    dir,
    clean: report.problems.length === 0,
    ...rest,
    ...(liveRecords === undefined ? {} : { liveRecords }),
    ...(stores === undefined ? {} : { stores }),
    problems: [...report.problems],
    notes: [...report.notes],
  };
  context.out(flags.json === true ? `${JSON.stringify(document)}\n` : formatReport(dir, report));
  if (document.clean) return Exit.ok;
  // Only needed with --json: the text report already ends with the verdict.
  if (flags.json === true) context.warn(`${dir} is ${formatVerdict(report)}`);
  return Exit.bad;
}

function formatVerdict({ problems: { length } }: FolderReport): string {
  return length === 0 ? "clean" : `damaged: ${formatCountWithNoun(length, "problem")}`;
}

function formatReport(dir: string, report: VerifiedFolder): string {
  const { engine, format, bytesChecked, liveRecords } = report;
  const files = formatCountWithNoun(report.filesChecked, "file");
  const records = formatCountWithNoun(report.recordsChecked, "record");
  const live = liveRecords === undefined ? "" : `, ${formatCount(liveRecords)} of them live`;
  const lines = [
    `${dir}: ${engine}, format ${format}`,
    `${files}, ${records}${live}, ${formatBytes(bytesChecked)} checked`,
    ...(report.stores ?? []).map(formatStore),
    ...report.problems.flatMap(formatProblem),
    ...report.notes.map(({ file, message }) => `note: ${file}: ${message}`),
    formatVerdict(report),
  ];
  return `${lines.join("\n")}\n`;
}

function formatStore({ dir, engine, clean, recordsChecked }: VerifiedStore): string {
  const verdict = clean ? "clean" : "damaged";
  return `${dir}: ${engine}, ${formatCount(recordsChecked)} records, ${verdict}`;
}

function formatProblem({ file, offset, message, cure: fix }: FolderProblem): string[] {
  return [`PROBLEM ${file}, offset ${offset}`, `  ${message}`, `  fix: ${fix}`];
}

type VerifiedStore = NonNullable<VerifyDocument["stores"]>[number];

/** The counts are sums over `stores`, which is absent for a single engine. */
interface VerifiedFolder extends FolderReport {
  readonly stores?: VerifiedStore[];
}

/**
 * Checks the folder of a cluster: its ring, and every store of every node.
 *
 * @param check checks the folder of one store; its errors propagate.
 */
async function verifyCluster(
  dir: string,
  check: (dir: string) => Promise<FolderReport>,
): Promise<VerifiedFolder> {
  const stores: VerifiedStore[] = [];
  const marker = readFolderMarker(dir);
  const filesChecked = marker === undefined ? 0 : 1;
  const sum = { filesChecked, recordsChecked: 0, bytesChecked: 0, liveRecords: 0 };
  const problems = findClusterProblems(dir);
  const notes: FolderNote[] = [];
  for (const storeDir of listStoreFolders(dir)) {
    const report = await check(storeDir);
    const { engine, recordsChecked } = report;
    stores.push({ dir: storeDir, engine, clean: report.problems.length === 0, recordsChecked });
    sum.filesChecked += report.filesChecked;
    sum.recordsChecked += recordsChecked;
    sum.bytesChecked += report.bytesChecked;
    sum.liveRecords += report.liveRecords ?? 0;
    problems.push(...report.problems);
    notes.push(...report.notes);
  }
  const liveRecords = problems.length === 0 ? sum.liveRecords : undefined;
  const checked = marker === undefined ? "all stores" : "the ring and the stores of all nodes";
  const message = `${checked} were checked; each node checks its other files when it starts`;
  notes.push({ file: dir, message });
  return {
    engine: marker ?? "cluster",
    format: CLUSTER_FORMAT,
    ...sum,
    liveRecords,
    problems,
    notes,
    stores,
  };
}
