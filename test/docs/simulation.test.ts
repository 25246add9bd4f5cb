// Checks that the outputs quoted in docs/cluster/simulation.md match what their commands print.

import fs from "node:fs";
import { expect, test } from "vitest";
import { cli } from "../bench/cli/run-cli.ts";

const PAGE = fs.readFileSync(new URL("../../docs/cluster/simulation.md", import.meta.url), "utf8");
const EXAMPLES = [...PAGE.matchAll(/^ {4}\$ ringbench (.+)\n((?: {4}.+\n)+)/gm)].map(
  ([, command, output]) => ({ command: command!, output: output! }),
);

const stripTimings = (text: string): string =>
  text.replace(/ in [\d.]+ s| \(\S+ per second\)/g, "");

test("the page shows the digest (hash of the execution) of a simulated run", () => {
  expect(EXAMPLES.map(({ output }) => output).join("")).toMatch(/digest +[0-9a-f]{16}/);
});

test.each(EXAMPLES)("$command", async ({ command, output }) => {
  const { out } = await cli(...command.split(" "));
  const printed = `\n${stripTimings(out)}`.replace(/\n +/g, "\n");
  for (const line of stripTimings(output).trim().split(/\n */)) {
    const start = line.endsWith("...") ? line.slice(0, -3) : `${line}\n`;
    const fix = "copy the lines that this command prints into docs/cluster/simulation.md";
    expect(printed, fix).toContain(`\n${start}`);
  }
});
