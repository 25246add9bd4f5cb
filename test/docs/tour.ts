// Runs the commands of docs/cluster/tour.md on real nodes, for its test and for its pictures.

import assert from "node:assert";
import { execSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { systemTimer } from "../../bench/measure/time/timer.ts";
import { cli, runCliWithListener } from "../bench/cli/run-cli.ts";

/** Matches a command, the output of the command before it, or the file of a picture. */
const STEP = /^```\n(?<output>[^`]*)```|^ {4}(?<command>\S.*)|\b(?<picture>tour-\w+\.png)/gm;
const POLL_INTERVAL_MS = 250;
const POLLS_MAX = 600;

/** The number of writes that the tour makes while a node is down. A retry may add a hint. */
const MISSED_WRITES = 3;
const STATUS_ROW = /^(n\d +up .*B) +(\d+)$/gm;

/** Returns the lines of an output, without what the tour says may differ. */
function normalize(output: string): string[] {
  const hints = [...output.matchAll(STATUS_ROW)].map(([, , count]) => Number(count));
  const total = hints.reduce((sum, count) => sum + count, 0);
  const text = output
    .replaceAll(STATUS_ROW, "$1")
    .replaceAll(/ringbench-\w+|127\.0\.0\.1:\d+|[\d.]+\s% +([\d.]+\s\w*B|-)/g, "X")
    .replaceAll(/(n\d(\(\d+\))?:\d+ +)+/g, "\n");
  const lines = text.split("\n").map((line) => line.trim().replaceAll(/ +/g, " "));
  if (hints.length > 0) lines.push(`${Math.min(total, MISSED_WRITES)} hints`);
  return lines.filter((line) => line !== "").sort();
}

/** An output with the line `...` is an excerpt. */
function matchesOutput(shown: string, actual: string): boolean {
  const expected = normalize(shown);
  const remaining = normalize(actual);
  for (const line of expected.filter((each) => each !== "...")) {
    if (!remaining.includes(line)) return false;
    remaining.splice(remaining.indexOf(line), 1);
  }
  return remaining.length === 0 || expected.includes("...");
}

async function runCommand(command: string, dir: string): Promise<string> {
  const [program, ...args] = command.split(" ");
  if (program !== "ringbench") return execSync(command, { cwd: path.dirname(dir) }).toString();
  const { exit, out, err } = await cli(...args.map((arg) => (arg === "tour" ? dir : arg)));
  assert.equal(exit, 0, `${command}\n${err}`);
  return out;
}

/** Repeats a command that only reads, because hints and failure detection take their time. */
async function waitForOutput(shown: string, command: string, dir: string): Promise<void> {
  assert.match(command, /^ringbench (get|cluster status) /);
  for (let polls = 0; ; polls++) {
    const actual = await runCommand(command, dir);
    if (matchesOutput(shown, actual)) return;
    assert(polls < POLLS_MAX, `${command} printed\n${actual}\nbut the tour shows\n${shown}`);
    await new Promise<void>((resolve) => void systemTimer.after(POLL_INTERVAL_MS * 1e6, resolve));
  }
}

/**
 * Rejects if a command fails, or if it does not print what the tour shows.
 *
 * @param upArgs further arguments for `cluster up`
 * @param onPicture called where the tour has a picture, with the address of the cluster's page
 */
export async function runTour(
  upArgs: readonly string[],
  onPicture: (file: string, page: string) => Promise<void>,
): Promise<void> {
  const text = fs.readFileSync(new URL("../../docs/cluster/tour.md", import.meta.url), "utf8");
  const [first, ...steps] = [...text.matchAll(STEP)].map(({ groups }) => groups!);
  const dir = path.join(fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-tour-")), "tour");
  const args = first!.command!.split(" ").map((arg) => (arg === "tour" ? dir : arg));
  const serving = Promise.withResolvers<string>();
  const ended = runCliWithListener(
    ({ out }) => out.includes("export ") && serving.resolve(out),
    [...args.slice(1), ...upArgs],
  );
  try {
    const printed = await Promise.race([serving.promise, ended.then(({ err }) => err)]);
    const page = /http:\S+/.exec(printed)?.[0] ?? assert.fail(`no page in: ${printed}`);
    let previous = "";
    for (const { command, output, picture } of steps) {
      if (picture !== undefined) await onPicture(picture, page);
      if (output !== undefined) await waitForOutput(output, previous, dir);
      if (command === undefined) continue;
      await runCommand(command, dir);
      previous = command;
    }
    assert.equal((await ended).exit, 0);
  } finally {
    await cli("cluster", "down", "--dir", dir);
    await ended;
    fs.rmSync(path.dirname(dir), { recursive: true });
  }
}
