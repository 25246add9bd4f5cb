// No command names a winner from a trace of which it replays too little. `choose` has its own test.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import { newDir } from "../new-dir.ts";
import { inProcessCli } from "../run-cli.ts";

const SENTENCE = /^Inconclusive: 11\s% of the trace's data commands are left out/;
const WINNER =
  /Recommended|\* recommended|Conclusive|(?<!write-)\bwins\b|(is|was) (the )?fastest|Fastest/;

/** Of its 100 data commands, `leftOut` are on a stream. */
function writeCapture(leftOut: number): string {
  const lines = Array.from({ length: 100 }, (_, i) => {
    const command = i < leftOut ? "XLEN" : i % 3 ? "GET" : "INCR";
    return `1.0 [0 lua] "${command}" "k${i % 10}"\n`;
  });
  const file = path.join(newDir(), "monitor.log");
  fs.writeFileSync(file, lines.join(""));
  return file;
}

async function measure(...args: string[]) {
  const dir = newDir();
  const outcome = await inProcessCli(...args, "--out", dir);
  expect(outcome.exit, outcome.err).toBeLessThan(3);
  const page = fs.readFileSync(path.join(dir, "report.html"), "utf8");
  const markup = /<p class="answer">(.*?)<\/p>/s.exec(page)![1]!;
  return { ...outcome, page, headline: markup.replaceAll(/&#(39|x27);/g, "'") };
}

function expectNoWinner({ out, page, headline }: Awaited<ReturnType<typeof measure>>): void {
  expect(out).toMatch(new RegExp(SENTENCE, "m"));
  expect(headline).toMatch(SENTENCE);
  expect(out + page).not.toMatch(WINNER);
}

/** The answer of `quorum` follows its table. */
const readAnswer = (out: string) => out.split("\n\n")[1];

const QUORUM = ["quorum", "--n", "2", "--workload"];

test("quorum recommends a setting if a tenth is left out, and states its assumptions", async () => {
  const { exit, out, err } = await measure(...QUORUM, writeCapture(10), "--staleness", "0");
  expect([exit, readAnswer(out)]).toEqual([0, expect.stringMatching(/^Recommended/)]);
  expect(err).toMatch(/10 % of the data commands are left out.*one record per Redis key/s);
});

test("with more, quorum recommends nothing in any output", async () => {
  const flags = [writeCapture(11), "--survive", "nodes=1"];
  const measured = await measure(...QUORUM, ...flags);
  expectNoWinner(measured);
  expect([measured.exit, readAnswer(measured.out)]).toEqual([2, expect.stringMatching(SENTENCE)]);
  const document = JSON.parse((await measure(...QUORUM, ...flags, "--json")).out);
  expect(document).toMatchObject({ advice: null, durableAdvice: null });
  expectNoWinner(await measure(...QUORUM, ...flags, "--clients", "1,2"));
});

test("without requirements, quorum says so too, and does not suggest adding them", async () => {
  const measured = await measure(...QUORUM, writeCapture(11));
  expectNoWinner(measured);
  expect(measured.out + measured.err + measured.page).not.toMatch(/--staleness|Required:/);
});

test.for(["1", "1,2"])("engines names no winner with --clients %s", async (clients) => {
  const flags = ["--engines", "memory,hashlog", "--repeat", "1", "--clients", clients];
  const measured = await measure("engines", "--trace", writeCapture(11), ...flags);
  expectNoWinner(measured);
  expect(measured.out).not.toContain("more runs");
});

test("an experiment recommends no quorum, also for a model", async () => {
  const model = path.join(newDir(), "model.json");
  const file = path.join(newDir(), "study.json");
  await inProcessCli("trace", writeCapture(11), "--save-model", model);
  const study = { target: "sim", consistency: { r: [1, 2], w: 2 }, workload: model, repeat: 1 };
  fs.writeFileSync(file, JSON.stringify(study));
  const measured = await measure("run", file);
  expectNoWinner(measured);
  expect(measured.out).toContain("11 % of the data commands were left out of the model");
});

test("the answer of trace begins with what it leaves out", async () => {
  const { headline } = await measure("trace", writeCapture(11));
  expect(headline).toMatch(/^This answer leaves out 11\s% of the data commands, such as XLEN\./);
  expect((await measure("trace", writeCapture(10))).headline).toMatch(/\. Left out .* 10\s% of/);
});
