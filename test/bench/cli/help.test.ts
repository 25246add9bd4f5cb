import { describe, expect, test } from "vitest";
import { COMMANDS } from "../../../bench/cli/commands.ts";
import { readCommandSurface } from "../../promises/surface.ts";
import { cli } from "./run-cli.ts";

describe("help", () => {
  test.each(["engines", "report", "hlog", "generate"])(
    "of %s has an example",
    async (commandName) => {
      const { exit, out } = await cli(commandName, "--help");
      expect(exit).toBe(0);
      expect(out).toContain(`$ ringbench ${commandName}`);
    },
  );

  test("of ycsb has an example; the main help lists commands and exit codes", async () => {
    for (const argv of [["ycsb"], ["ycsb", "run"], ["ycsb", "load"]]) {
      expect((await cli(...argv, "--help")).out).toContain("$ ringbench ycsb run");
    }
    const { out } = await cli("--help");
    for (const commandName of ["engines", "ycsb", "report", "hlog", "generate"])
      expect(out).toContain(commandName);
    expect(out).toContain("130");
  });

  test("describes ten commands, and names the others", async () => {
    const { out } = await cli("--help");
    expect(out.split("\n").filter((line) => line.length > 80)).toEqual([]);
    const [list, others] = out.split("\n\n").slice(3);
    const described = list!.match(/(?<=^ {2})\S+/gm)!;
    expect(described.join(" ")).toBe(
      "start choose engines drivers quorum cluster run report publish gate",
    );
    const named = others!.split(":")[1]!.match(/[\w-]+/g)!;
    expect([...described, ...named].sort()).toEqual(Object.keys(COMMANDS).sort());
    expect(out).toMatch(/docs\/start\.md\n$/);
  });

  test("with --all lists the commands by job, each on one line of 80 columns", async () => {
    const { out } = await cli("--help", "--all");
    expect(out.split("\n").filter((line) => line.length > 80)).toEqual([]);
    const groups = out.split("\n\n").slice(3, -3);
    expect(groups[0]).toMatch(/^Compare engines and databases:\n {2}start /);
    const lines = groups.flatMap((group) => group.split("\n").slice(1));
    expect(lines.map((line) => line.split(" ")[2])).toEqual(Object.keys(COMMANDS));
    expect(out).not.toContain("Commands:");
    expect(out).toMatch(/docs\/start\.md\n$/);
  });

  test("fits on a screen, and --all before or after --help shows every flag", async () => {
    const commands = Object.keys(await readCommandSurface()).map((name) => name.split(" "));
    expect(commands.length).toBeGreaterThan(30);
    for (const command of commands) {
      const short = (await cli(...command, "--help")).out;
      expect([command, short.split("\n").length <= 41]).toEqual([command, true]);
      const fullHelp = (await cli(...command, "--help", "--all")).out;
      expect((await cli(...command, "--all", "--help")).out).toBe(fullHelp);
      if (fullHelp === short) continue;
      expect(short).toContain(`All flags: ringbench ${command.join(" ")} --help --all`);
    }
  });

  test("mentions faults only for the `engines` command, and shows flag defaults", async () => {
    for (const commandName of ["ycsb", "report", "hlog", "generate"]) {
      const argv = commandName === "ycsb" ? [commandName, "run"] : [commandName];
      const { out } = await cli(...argv, "--help", "--all");
      expect(out).not.toMatch(/faults/);
    }
    const { out } = await cli("engines", "--help", "--all");
    expect(out).toMatch(
      /--operations <n>\s+operations to measure \(default: the number of\s+records/,
    );
    expect(out).toMatch(
      /--suite <name>\s+db_bench, ycsb, patterns, ageing, faults\s+\(default:\s+"db_bench"\)/,
    );
  });

  test("--version prints the version", async () => {
    const { exit, out } = await cli("--version");
    expect(exit).toBe(0);
    expect(out).toMatch(/^\d+\.\d+\.\d+\n$/);
  });
});
