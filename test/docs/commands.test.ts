// Checks that each `ringbench ...` in the code of a page names an existing command, and only flags
// that this command has. Values are not checked, since many are placeholders.

import type { Command } from "commander";
import { expect, test } from "vitest";
import { readCheckout } from "../tidy/checkout.ts";
import { loadCommands } from "./cli-reference.ts";

const root = await loadCommands();

/** `ringbench` where a shell would run it. */
const PROGRAM = /(?:^\s*|[$&|;] |\$\(|run: |\w=\S+ )(?:npx |npm run -s |\S*bin\/)?ringbench /;
/** The arguments, up to an operator or a comment. */
const ARGS = /(?:-- )?((?:"[^"]*"|'[^']*'|<\w+>|[^|&;>#)])*)/;
const INVOCATION = new RegExp(PROGRAM.source + ARGS.source, "g");
const PLACEHOLDER = /^(?:[A-Z]+$|[<[]|\.\.\.)/;

/** Returns the lines of indented and fenced code, and the inline code. */
function listCode(page: string): string[] {
  const parts = page.replaceAll(/\\\n\s*/g, " ").split(/^ *```.*$/m);
  return parts.flatMap((part, i) => {
    if (i % 2 === 1) return part.split("\n");
    const inline = [...part.matchAll(/`([^`]+)`/g)].map(([, code]) => code!.replaceAll("\n", " "));
    return [...(part.match(/^ {4}.*/gm) ?? []), ...inline];
  });
}

function listCommandLines(page: string): string[] {
  return listCode(page).flatMap((code) =>
    [...code.matchAll(INVOCATION)].map(([, line]) => line!.trim()),
  );
}

function findUnknownNames(args: readonly string[], command: Command = root): string[] {
  const [first = "", ...rest] = args;
  if (command.commands.length > 0 && first !== "" && !first.startsWith("-")) {
    if (PLACEHOLDER.test(first)) return [];
    const child = command.commands.find((candidate) => candidate.name() === first);
    return child === undefined ? [first] : findUnknownNames(rest, child);
  }
  // The gate takes the command that it measures after `--`.
  const end = args.includes("--") ? args.indexOf("--") : args.length;
  const known = command.options.flatMap(({ long, short }) => [long, short]);
  known.push("-h", "--help", ...(args.includes("--help") ? ["--all"] : []));
  // YCSB's long flags have one dash.
  const isKnown = (flag: string) =>
    known.includes(flag) || (command.parent?.name() === "ycsb" && known.includes(`-${flag}`));
  const flags = args.slice(0, end).flatMap((arg) => /^\[?(--?[a-z][\w-]*)/i.exec(arg)?.[1] ?? []);
  const isGate = command.parent?.name() === "gate";
  return [
    ...flags.filter((flag) => !isKnown(flag)),
    ...(isGate ? findUnknownNames(args.slice(end + 1)) : []),
  ];
}

function findMistakes(page: string): string[] {
  return listCommandLines(page).flatMap((line) => {
    const args = line.match(/(?:"[^"]*"|'[^']*'|\S)+/g) ?? [];
    return findUnknownNames(args).map((name) => `${name} in: ringbench ${line}`);
  });
}

test("pages name only commands and flags that exist", () => {
  const pages = [...readCheckout()].filter(([file]) => file.endsWith(".md"));
  expect(pages.flatMap(([, text]) => listCommandLines(text)).length).toBeGreaterThan(200);
  const mistakes = pages.flatMap(([file, text]) => findMistakes(text).map((m) => `${file}: ${m}`));
  expect(mistakes).toEqual([]);
});

test.each([
  ["Run `ringbench chose`.", "chose"],
  ["Run `ringbench choose\n--wrong`.", "--wrong"],
  ["    ringbench gate abc --base main", "abc"],
  ['    ringbench choose --need "cpu > 1" \\\n      --wrong=1', "--wrong"],
  ["```sh\n$ ringbench start && ringbench report --reads 1\n```", "--reads"],
  ["    TMPDIR=x npx ringbench ycsb run -threads 2 -wrong", "-wrong"],
  ["    npm run -s ringbench -- gate ab -- engines --records 1 --base main", "--base"],
])("the check finds the one mistake in %j", (page, name) => {
  expect(findMistakes(page).map((mistake) => mistake.split(" ")[0])).toEqual([name]);
});
