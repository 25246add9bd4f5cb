import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { Command } from "commander";
import { afterAll, expect, test } from "vitest";
import { parse } from "yaml";
import { COMMANDS } from "../../../../bench/cli/commands.ts";
import type { CliContext } from "../../../../bench/cli/context.ts";
import { saveCommand } from "../../../../bench/cli/flags/save-command.ts";
import { SavedCommand } from "../../../../bench/cli/flags/saved-command.ts";
import { SAVED_COMMANDS } from "../../../../bench/spec/file.ts";
import { cli } from "../run-cli.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-save-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));
const context = { program: "ringbench", warn: () => {} } as unknown as CliContext;

/** Loads the named command, and replaces its action with a no-op. */
async function loadCommand(commandName: string): Promise<Command> {
  const [first, second] = commandName.split(" ");
  const top = (await COMMANDS[first!]!.load())(context, () => {});
  new Command("ringbench").addCommand(top);
  const command = top.commands.find((each) => each.name() === second) ?? top;
  return command.exitOverride().action(() => {});
}

/**
 * Parses the arguments, and returns the flags and operands that the command's action would receive.
 */
async function parseArgs(command: Command, args: readonly string[]) {
  await command.parseAsync(args, { from: "user" });
  const { save: _, ...flags } = command.opts();
  return { flags, operands: command.processedArgs };
}

test.each(Object.keys(SAVED_COMMANDS) as (keyof typeof SAVED_COMMANDS)[])(
  "every flag of %s survives a round trip through --save",
  async (commandName) => {
    const command = await loadCommand(commandName);
    const outputs = ["--save", "--out", "--json", "--dir", "--keep", "--summary", "--junit"];
    outputs.push("--dry-run", "--verbose", "--bencher-json", "--action-json");
    outputs.push("--explain", "--no-explain", "--explain-inlining");
    const savedOptions = command.options.filter(
      ({ long, hidden }) => !hidden && !outputs.includes(long!),
    );
    const args = savedOptions.flatMap((option, i) => {
      const flag = option.long ?? option.short!;
      if (option.isBoolean()) return [flag];
      // The values cover a repeatable flag, a list, and a string that contains commas.
      const texts = [`a${i},0${i}0`, `1 ms, ${i}: b`];
      const values = Array.isArray(option.defaultValue) ? texts : [texts[i % 2]!];
      return values.flatMap((value) => [flag, value]);
    });
    const operands = command.registeredArguments.length === 0 ? [] : ["--", "engines"];
    const file = path.join(dir, `${commandName}.yaml`);
    const original = await parseArgs(command, [...args, "--save", file, ...operands]);
    await saveCommand(context, command);
    const saved = SavedCommand.read(file)!;
    expect(saved.commandName).toBe(commandName);
    const again = await loadCommand(commandName);
    expect(await parseArgs(again, saved.toArgs(again))).toEqual(original);
  },
);

async function saveAndRead(commandName: string, ...args: string[]): Promise<unknown> {
  const file = path.join(dir, "form.yaml");
  fs.rmSync(file, { force: true });
  const command = await loadCommand(commandName);
  await parseArgs(command, [...args, "--save", file]);
  await saveCommand(context, command);
  return parse(fs.readFileSync(file, "utf8"));
}

test("a saved file uses the documented flag names, and omits outputs and passwords", async () => {
  const engines = ["--engines", "lsm,null", "--value", "400", "--time", "3s", "--cold"];
  expect(
    await saveAndRead("engines", ...engines, "--dir", "data", "--out", "mine", "--json"),
  ).toEqual({
    engines: {
      engines: ["lsm", null],
      value: 400,
      time: "3s",
      cold: true,
      operations: "unlimited",
    },
  });
  // --dry-run is not saved, because the file would then only ever print its plan.
  expect(await saveAndRead("choose", "--data", "1GB", "--dry-run")).toEqual({
    choose: { data: "1GB" },
  });
  const ycsb = ["--store", "redis://me:secret@host", "-p", "readproportion=1", "--dir", "data"];
  expect(await saveAndRead("ycsb load", ...ycsb)).toEqual({
    "ycsb load": { store: "redis://host", p: "readproportion=1", dir: "data" },
  });
});

test("a value of a repeatable flag is not split at commas", async () => {
  const store = "etcd://a:1,b:2";
  expect(await saveAndRead("choose", "--store", store)).toEqual({ choose: { store } });
  const both = ["--store", store, "--store", "redis://me:secret@c:3"];
  expect(await saveAndRead("choose", ...both)).toEqual({
    choose: { store: [store, "redis://c:3"] },
  });
});

test("a flag overrides a setting that the file has under its old name", async () => {
  const file = path.join(dir, "earlier.yaml");
  fs.writeFileSync(file, "choose: {cacheBytes: 1MiB, clients: 4, scanLength: 7}\n");
  const overriding = await loadCommand("choose");
  await parseArgs(overriding, ["--cache", "2MiB"]);
  const args = SavedCommand.read(file, overriding)!.toArgs(await loadCommand("choose"));
  expect(args.join(" ")).toBe("--cache 2MiB --clients 4 --scan-length 7");
});

test.each([
  ["engines:\n  engins: lsm", '2:3: unknown flag "--engins"; did you mean "--engines"?'],
  ["engines:\n  suite: ycsb\n  records: none", "3:3: --records"],
  ["engines:\n  value: {a: 1}", "2:10: expected a value or a list"],
  ["engines: [lsm]", '1:1: unknown setting "engines"; did you mean "engine"?'],
  ["engines: {}\nseed: 3", '2:1: unknown setting "seed"'],
  ["engines: {}\nquorum: {}", "1:1: the file must contain exactly one command"],
  ["run: {file: FILE}", "cannot refer to a file with another saved command"],
])("run rejects the saved command %j", async (text, reason) => {
  const file = path.join(dir, "wrong.yaml");
  fs.writeFileSync(file, text.replace("FILE", file));
  const { exit, err } = await cli("run", file);
  expect({ exit, err }).toEqual({ exit: 64, err: expect.stringContaining(reason) });
});

test("run rejects a flag that the saved command does not have, and names the command", async () => {
  const file = path.join(dir, "dry.yaml");
  fs.writeFileSync(file, "engines: {engines: hashlog}\n");
  const { exit, err } = await cli("run", file, "--live");
  expect({ exit, err }).toEqual({
    exit: 64,
    err: expect.stringContaining('dry.yaml is a saved engines command: unknown flag "--live"'),
  });
});
