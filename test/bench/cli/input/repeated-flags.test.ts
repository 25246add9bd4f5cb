// Tests flags that are given more than once. No value may be dropped without a note.

import fs from "node:fs";
import path from "node:path";
import type { Command, Option } from "commander";
import { afterEach, describe, expect, test, vi } from "vitest";
import { resolveMeasuredArgs } from "../../../../bench/cli/commands/gate/flags.ts";
import { COMMANDS } from "../../../../bench/cli/commands.ts";
import type { CliContext } from "../../../../bench/cli/context.ts";
import { type CommandTable, main } from "../../../../bench/cli/program.ts";
import type { Result } from "../../../../reports/model/result.ts";
import { newDir } from "../new-dir.ts";
import { cli, fakeCli } from "../run-cli.ts";

afterEach(() => vi.unstubAllEnvs());

function createRecordingContext(notes: string[]): CliContext {
  const warn = (line: string) => void notes.push(line);
  return { program: "ringbench", argv: [], warn } as unknown as CliContext;
}

function listLeaves(command: Command, names: readonly string[]): [string[], Command][] {
  const commandPath = [...names, command.name()];
  if (command.commands.length === 0) return [[commandPath, command]];
  return command.commands.flatMap((child) => listLeaves(child, commandPath));
}

/** Runs the real command line, but with actions that only record their flags. */
async function parse(...argv: string[]) {
  const notes: string[] = [];
  let flags: Record<string, unknown> = {};
  const { about, load } = COMMANDS[argv[0]!]!;
  const make = await load();
  const makeWithoutActions: typeof make = (context, done) => {
    const top = make(context, done);
    for (const [, leaf] of listLeaves(top, [])) {
      leaf.action(() => {
        flags = leaf.opts();
      });
    }
    return top;
  };
  const commandTable: CommandTable = {
    [argv[0]!]: { about, load: async () => makeWithoutActions },
  };
  const exit = await main(argv, createRecordingContext(notes), commandTable);
  expect(exit, notes.join("\n")).toBe(0);
  return { flags, notes };
}

/** The flags whose values form a set. An entry with a command name applies to that command only. */
const SET_FLAGS = [
  ...["--engines", "--benchmarks", "--metrics", "--need", "--profiles", "--db-bench-cache"],
  ...["--cluster", "--agents", "--hosts", "--maker-of", "--only-faults", "--only-operations"],
  ...["quorum --dc", "cluster up --dc", "quorum --client-dc"],
  ...["quorum --read-level", "quorum --write-level"],
  ...["certs cluster --nodes", "certs cluster --clients", "--workload"],
  ...["quorum --nodes", "quorum --hedge", "quorum --level", "quorum --consistency"],
];

const topCommands = await Promise.all(
  Object.values(COMMANDS).map(async ({ load }) =>
    (await load())(createRecordingContext([]), () => {}),
  ),
);
const commands = topCommands.flatMap((top) => listLeaves(top, []));

const getFlagName = (option: Option) => option.long ?? option.short!;

test.each(commands)("every flag of %j can be given twice", async (names, command) => {
  const operands = command.registeredArguments.filter(({ required }) => required).map(() => "x");
  for (const option of command.options) {
    const flag = getFlagName(option);
    const mandatory = command.options.filter((each) => each.mandatory && each !== option);
    const start = [...names, ...operands, ...mandatory.flatMap((each) => [getFlagName(each), "x"])];
    const takesValue = option.required || option.optional;
    const second = option.long === undefined ? [flag, "second"] : [`${flag}=second`];
    const twice = takesValue ? [flag, "first", ...second] : [flag, flag];
    const { flags, notes } = await parse(...start, ...twice);
    const found = { flag, value: flags[option.attributeName()], notes };
    if (!takesValue) {
      expect(found).toEqual({ flag, value: !option.negate, notes: [] });
    } else if (option.parseArg !== undefined || option.variadic) {
      expect(found).toEqual({ flag, value: ["first", "second"], notes: [] });
    } else if (SET_FLAGS.includes(flag) || SET_FLAGS.includes([...names, flag].join(" "))) {
      expect(found).toEqual({ flag, value: "first,second", notes: [] });
    } else {
      const note = `${flag} is given more than once; the last value, "second", replaces "first"`;
      expect(found).toEqual({ flag, value: "second", notes: [note] });
    }
  }
});

describe("a repeated flag whose values form a set", () => {
  test.each([
    ["engines", "--engines", ["lsm,memory", "memory, hashlog"], "lsm,memory,hashlog"],
    ["engines", "--benchmarks", ["readseq,compact", "readseq"], "readseq,compact,readseq"],
    ["choose", "--need", ["ops > 10,000", "rate > 20,000"], "ops > 10,000,rate > 20,000"],
    ["choose", "--need", ["none", "memory < 1 GB"], "memory < 1 GB"],
    ["choose", "--need", ["none", "none"], "none"],
  ])("%s %s %j is merged into %s", async (name, flag, values, joined) => {
    const { flags } = await parse(name, ...values.flatMap((value) => [flag, value]));
    expect(flags[flag.slice(2)]).toBe(joined);
  });

  test("replaces the value in a saved file", async () => {
    const file = path.join(newDir(), "choose.yaml");
    fs.writeFileSync(file, "choose:\n  need: first mistake\n");
    const { err } = await cli("choose", file, "--need", "cpu < 1 s", "--need", "second mistake");
    expect(err).toContain('invalid limit "second mistake"');
  });
});

describe("the note about a repeated flag", () => {
  test("is not printed when no value is lost", async () => {
    expect((await parse("engines", "--records", "5", "--records=5")).notes).toEqual([]);
  });

  test("contains no passwords", async () => {
    const stores = ["--store", "redis://me:secret@one", "--store", "redis://me:secret@two"];
    const { notes } = await parse("engines", ...stores);
    expect(notes).toEqual([expect.stringContaining('"redis://two", replaces "redis://one"')]);
  });

  test("covers YCSB's -threads as an alias, and a property that is set twice", async () => {
    const args = "ycsb run -threads 1 --threads 2 -p a=1 -p b=1 -pa=2".split(" ");
    expect((await parse(...args)).notes).toEqual([
      '--threads is given more than once; the last value, "2", replaces "1"',
      "-p sets a more than once; the last value is used",
    ]);
  });

  // ringbench sets these variables when it restarts itself in a memory-limited or delegated cgroup.
  test.each(["RINGBENCH_LIMITED", "RINGBENCH_DELEGATED"])(
    "is not printed again by a process that was restarted with %s",
    async (variable) => {
      vi.stubEnv(variable, "1");
      expect((await parse("engines", "--records", "1", "--records", "2")).notes).toEqual([]);
    },
  );
});

test("a result and a saved command record only the values that were used", async () => {
  const file = path.join(newDir(), "saved.yaml");
  const sets = "--engines null --engines memory --benchmarks fillseq --benchmarks readseq";
  const args = `engines ${sets} --records 50 --records 60 --json --save`.split(" ");
  const first = await fakeCli(...args, file);
  const again = await fakeCli("run", file, "--repeat", "3", "--repeat", "1", "--json");
  for (const { out, err } of [first, again]) {
    const { rows, command }: Result = JSON.parse(out);
    expect(rows.map((row) => `${row.engine} ${row.benchmark} ${row.records}`).sort()).toEqual([
      ...["memory fillseq 60", "memory readseq 60", "null fillseq 60", "null readseq 60"],
    ]);
    expect(command.filter((arg) => arg === "50" || arg === "3")).toEqual([]);
    expect(err.match(/is given more than once/g)).toHaveLength(1);
  }
});

describe("the command that the performance regression gate measures", () => {
  test("has each flag once", async () => {
    const notes: string[] = [];
    const given =
      "engines --engines lsm --records 1 --cold --engines=./mine.ts --records 2 --new x";
    const settings = ["--setting", "lsm.a=1", "--setting", "lsm.b=2"];
    const args = await resolveMeasuredArgs(createRecordingContext(notes), [
      ...given.split(" "),
      ...settings,
    ]);
    expect(args.join(" ")).toBe(
      `engines --engines lsm,./mine.ts --records 2 --cold ${settings.join(" ")} --new x`,
    );
    expect(notes).toEqual([expect.stringContaining("--records is given more than once")]);
  });

  test.each(["run --repeat=2 mine.yaml", "engines --records 1 --records"])(
    "is passed on unchanged if nothing can be merged: %s",
    async (line) => {
      expect(
        (await resolveMeasuredArgs(createRecordingContext([]), line.split(" "))).join(" "),
      ).toBe(line);
    },
  );
});
