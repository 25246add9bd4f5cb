// Tests the folders that a command line names. A folder that cannot be written or read is reported
// immediately, with the error code, the flag and advice. Data left by a killed run is reported by
// the next run.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { DataDir, findLeftoverDataDirs, makeFolders } from "../../../../bench/system/data-dir.ts";
import { openEngine } from "../../../../engines/registry.ts";
import { cli, fakeCli, inProcessCli } from "../run-cli.ts";

const UNPRIVILEGED_UID = 65_534;
const QUICK = ["engines", "--engines", "null", "--benchmarks", "fillseq", "--records", "10"];

let dir = "";

beforeAll(() => {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-folders-"));
  fs.chmodSync(dir, 0o755);
  for (const name of ["closed", "readonly"]) fs.mkdirSync(path.join(dir, name));
  fs.chmodSync(path.join(dir, "closed"), 0o000);
  fs.chmodSync(path.join(dir, "readonly"), 0o555);
});

afterAll(() => {
  fs.chmodSync(path.join(dir, "closed"), 0o755);
  fs.rmSync(dir, { recursive: true, force: true });
});

/** Runs the command without root privileges, because root bypasses permission checks. */
async function runUnprivileged(...argv: readonly string[]) {
  if (process.geteuid?.() !== 0) return cli(...argv);
  // Load all modules first, because the unprivileged user may be unable to read this checkout.
  await fakeCli(...QUICK, "--dir", path.join(dir, "warm"));
  await cli("verify", path.join(dir, "warm"));
  await cli(argv[0]!, "--help");
  await cli("choose", "--engines", "null", "--dry-run", "--dir", path.join(dir, "warm-choose"));
  process.seteuid!(UNPRIVILEGED_UID);
  try {
    return await cli(...argv);
  } finally {
    process.seteuid!(0);
  }
}

describe("a folder that cannot be created", () => {
  // Node's recursive mkdir never returns for a path under /proc.
  const impossible = process.platform === "linux" ? "/proc/ringbench/x" : "/dev/null/x";

  test.each([
    [[...QUICK, "--dir", impossible], "--dir"],
    [[...QUICK, "--out", impossible], "--out"],
    [
      ["ycsb", "load", "--engine", "hashlog", "--preset", "workloada", "--dir", impossible],
      "--dir",
    ],
    [["conform", "null", "--dir", impossible], "--dir"],
  ])("%j is rejected with a one-line error that names the flag", async (argv, flag) => {
    const { exit, err, out } = await cli(...argv);
    expect({ exit, out }).toEqual({ exit: 64, out: "" });
    expect(err).toContain(`cannot write to ${flag} ${impossible} `);
    expect(err.trimEnd().split("\n")).toHaveLength(1);
  });

  test("leaves none of its newly created parent folders behind", () => {
    const parent = path.join(dir, "made");
    expect(() => makeFolders(path.join(parent, "x".repeat(300)))).toThrow("ENAMETOOLONG");
    expect(fs.existsSync(parent)).toBe(false);
    expect(makeFolders(path.join(parent, "a"))).toEqual([parent, path.join(parent, "a")]);
  });
});

describe("a folder without permissions", () => {
  test.each([
    [[...QUICK, "--out", "D/readonly/x"], "--out D/readonly/x", 64],
    [[...QUICK, "--dir", "D/readonly"], "--dir D/readonly", 64],
    [["verify", "D/closed"], "ENGINE_IO: cannot read D/closed", 70],
  ] as const)("%j fails with EACCES and advice", async (argv, message, code) => {
    const expandDir = (text: string) => text.replace("D/", `${dir}/`);
    const expected = expandDir(message);
    const { exit, err } = await runUnprivileged(...argv.map(expandDir));
    expect({ exit, err }).toMatchObject({ exit: code });
    expect(err).toContain(expected);
    expect(err).toContain("(EACCES)");
    expect(err).toMatch(/; (choose another directory|run the command as)/);
  });

  test.each([[QUICK], [["conform", "null"]], [["choose"]]])(
    "%j names the owner of results/, and offers --dir",
    async (argv) => {
      const project = fs.realpathSync(fs.mkdtempSync(path.join(dir, "project-")));
      const results = path.join(project, "results");
      fs.chmodSync(project, 0o755);
      fs.mkdirSync(results, 0o555);
      const originalDir = process.cwd();
      process.chdir(project);
      const { exit, err } = await runUnprivileged(...argv).finally(() =>
        process.chdir(originalDir),
      );
      expect(exit, err).toBe(64);
      expect(err).toContain("cannot write to results");
      const { username, uid } = os.userInfo();
      expect(err).toMatch(new RegExp(`${results} belongs to user (${username}|${uid});`));
      expect(err.match(/--\w+/g)).toEqual(["--dir"]);
    },
  );
});

describe("data left by a killed run", () => {
  test("is reported with a command that removes it, unlike the data of a live run", async () => {
    const parent = path.join(dir, "results");
    const deadPid = spawnSync(process.execPath, ["-e", ""]).pid;
    const names = ["ringbench-data-abcdef", `old/ringbench-data-${deadPid}-ABC123`];
    const leftovers = names.map((name) => path.join(parent, name));
    for (const each of leftovers) fs.mkdirSync(each, { recursive: true });
    const running = new DataDir(parent);
    try {
      expect(findLeftoverDataDirs(parent).sort()).toEqual(leftovers.sort());
      const { exit, err } = await inProcessCli(...QUICK, "--dir", parent);
      expect(exit).toBe(0);
      const [line] = err.split("\n").filter((each) => each.includes("killed"));
      const paths = line!.split(": rm -r ")[1]!.split(" ");
      expect(paths.map((arg) => path.resolve(arg)).sort()).toEqual(leftovers.sort());
    } finally {
      running.close();
    }
    for (const each of leftovers) fs.rmSync(each, { recursive: true });
    expect((await inProcessCli(...QUICK, "--dir", parent)).err).not.toContain("killed");
  });
});

test("verify prints its verdict once, and counts one corruption as one problem", async () => {
  const data = path.join(dir, "store");
  const engine = await openEngine("hashlog", { dir: data, background: "inline" });
  await engine.put(new Uint8Array(3), new Uint8Array(5000).fill(1));
  await engine.put(new Uint8Array(4), new Uint8Array(5000).fill(2));
  await engine.close();
  const log = fs.readdirSync(data).find((name) => name.endsWith(".log"))!;
  for (const name of fs.readdirSync(data)) {
    if (/hint|live/i.test(name)) fs.rmSync(path.join(data, name));
  }
  const bytes = fs.readFileSync(path.join(data, log));
  bytes[1000]! ^= 1;
  fs.writeFileSync(path.join(data, log), bytes);
  const { exit, out, err } = await cli("verify", data);
  expect({ exit, err }).toEqual({ exit: 1, err: "" });
  expect(out).toMatch(/\ndamaged: 1 problem\n$/);
  const json = await cli("verify", data, "--json");
  expect(json.err).toBe(`ringbench: ${data} is damaged: 1 problem\n`);
});
