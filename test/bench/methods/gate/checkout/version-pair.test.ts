// Tests that `gate ab` never measures one version in place of the other. Head is three times as
// slow as base, so a gate that passes has compared a version with itself.

import fs from "node:fs";
import { describe, expect, test, vi } from "vitest";
import { prepareModules } from "../../../../../bench/methods/gate/checkout/pair-modules.ts";
import { VersionPair } from "../../../../../bench/methods/gate/checkout/version-pair.ts";
import { Checkout } from "../../../../../bench/methods/gate/versions.ts";
import { useCliProcess } from "../cli-process.ts";
import { enterRepository, formatTime, runGate, runShell, writeFiles } from "../temp-repository.ts";

useCliProcess();

const OWN_FOLDER_SCRIPT = '#!/bin/sh\ncat "$(dirname "$0")/out.json"';
const ENGINE = fs.readFileSync("docs/examples/tiny-engine.ts", "utf8");

/** Returns a function that replaces TOP in a text with the parent folder of the repository. */
function enterSlowHead(): (text: string) => string {
  const files = { "out.json": formatTime(100), "bench.sh": OWN_FOLDER_SCRIPT, "sub/a": "" };
  const top = enterRepository({ ...files, "mine.ts": ENGINE, "work.ts": "" });
  writeFiles({
    ".gitignore": "dist",
    "outer.sh": "sh pinned.sh",
    "pinned.sh": `sh "${process.cwd()}/bench.sh"`,
    Makefile: `pinned:\n\t@sh "${process.cwd()}/bench.sh"\nown:\n\t@sh bench.sh\n`,
    "package.json": JSON.stringify({ scripts: { pinned: `sh '${process.cwd()}/bench.sh'` } }),
    "logging.sh": `cd "${process.cwd()}" && cd - >/dev/null && cat out.json`,
  });
  fs.chmodSync("sub/a", 0o644);
  fs.symlinkSync(`${process.cwd()}/out.json`, "link.json");
  fs.symlinkSync(process.cwd(), "../link");
  runShell("git add .; git commit -qm link; git clone -q . ../old");
  writeFiles({
    "out.json": formatTime(300),
    "driver.sh": "cat out.json",
    "lax-driver.sh": `cat out.json || echo '${formatTime(1)}'`,
    "show.sh": 'cat "$1"',
    "new.sh": OWN_FOLDER_SCRIPT,
    "new.ts": ENGINE,
    "../bin/out.json": "",
    "tools/my-bench": `#!/bin/sh\necho '${formatTime(300)}'`,
    "dist/bench.sh": `cat sub/a && echo '${formatTime(300)}'`,
    "../wrapper.sh": `cd "${process.cwd()}" && cat out.json`,
    "../shared.sh": "cat out.json",
    "../workspace.sh": 'cat "$WORKSPACE/out.json"',
  });
  vi.stubEnv("HOME", top);
  vi.stubEnv("WORKSPACE", process.cwd());
  vi.stubEnv("PATH", `${process.cwd()}/tools:${top}/bin:${process.env.PATH}`);
  return (text) => text.replaceAll("TOP", top);
}

const bothEnv = (setting: string) => ["--base-env", setting, "--head-env", setting];

describe("gate ab --command", () => {
  test.each([
    ["'TOP/my repo/bench.sh'"],
    ["cd TOP/my\\ repo/sub && cat ../out.json # it's slow"],
    ["sh -c 'cat \"TOP/my repo/out.json\"'"],
    ["dd if=TOP/link/out.json"],
    ["cat TOP/link/ou*.json"],
    ["cat ~/link/out.json"],
    ['cat "$WORKSPACE"/out.json'],
    ["cat link.json"],
    ["cat ../link/out.json"],
    ["cat '../my repo/out.json'", "--base", "../old"],
    ["cat link.json", "--base", "../old"],
    ["cat TOP/old/out.json", "--base", "../old"],
    ["sh TOP/workspace.sh"],
    ['cat "$FILE"', ...bothEnv("FILE=TOP/my repo/out.json")],
    ["cat built", "--build", "cp TOP/link/out.json built"],
    ["cat TOP/link/built", "--build", "cp out.json TOP/link/built"],
    ["cat built", "--build", "sh TOP/link/driver.sh > built"],
    ["cp out.json TOP/link/result", "--result-file", "TOP/link/result"],
    ["cp out.json result", "--result-file", "TOP/my repo/result"],
    ["cp out.json TOP/link/tools/result", "--result-file", "TOP/link/tools/result"],
    ["cp out.json TOP/result", "--result-file", "TOP/result"],
    ["sh TOP/shared.sh"],
    ["D=TOP; cat $D/link/out.json"],
    ['export D="TOP" E=link; cat "$D/$E/out.json"'],
    ["sh logging.sh"],
    ["make own"],
    ["cat out.json TOP/link/sub/a - <<EOF\nEOF"],
    ["ls TOP/link/tools >&2; xargs ls >&2 <<EOF\nTOP/link/tools\nEOF\ncat out.json"],
    ["cat out.json >TOP/link/log; cat TOP/link/log"],
    ["cat out.json >TOP/link/result", "--result-file", "TOP/link/result"],
    ["cp out.json built && cat TOP/link/built"],
    [
      'ls TOP/link/tools >&2; cat "$F"',
      "--base-env",
      "F=TOP/old/out.json",
      "--head-env",
      "F=out.json",
    ],
    ['sh "$WORKSPACE/driver.sh"'],
    ["sh TOP/link/lax-driver.sh"],
    ["mv out.json moved && sh TOP/link/show.sh moved && mv moved out.json"],
    ["cp out.json sub && cd sub && sh TOP/link/driver.sh"],
    ["cp out.json TOP/link/dist/bench.sh && cat TOP/link/dist/bench.sh"],
    ["cp out.json TOP/copy && sh TOP/link/show.sh TOP/copy"],
    ['D=$PWD; sh TOP/link/show.sh "$D/out.json"'],
    ["cat out.json; ls TOP/link/tools >&2"],
    ["(true && ls TOP/link/tools && true) >&2; cat out.json"],
    ["if false; then sh TOP/link/new.sh; fi; cat out.json"],
    [
      "cat TOP/link/$F",
      "--base",
      ".",
      "--base-env",
      "F=../old/out.json",
      "--head-env",
      "F=out.json",
    ],
  ])("finds the slowdown with %s (case %#)", async (command, ...flags) => {
    const expand = enterSlowHead();
    const { exit, out, err } = await runGate(expand(command), ...flags.map(expand));
    expect([exit, out], err).toEqual([1, expect.stringContaining("+200 %")]);
  });

  test("redirects paths into the user's checkout if both versions are commits", async () => {
    const expand = enterSlowHead();
    runShell("git switch -qc slow; git commit -qam slow");
    const { exit, out } = await runGate(expand("TOP/link/bench.sh"), "--head", "slow");
    expect([exit, out]).toEqual([1, expect.stringContaining("base uses its own bench.sh in")]);
  });

  test.each([
    ["TOP/link/new.sh"],
    ["my-bench"],
    ["TOP/link/new.sh <sub/a"],
    ["sh TOP/link/dist/bench.sh"],
    ["TOP/link/new.sh", "--base-env", "LABEL=base", "--head-env", "LABEL=head"],
    ["bench.sh", "--build", "cp bench.sh out.json TOP/bin"],
    ["sh TOP/wrapper.sh"],
    ["sh pinned.sh"],
    ["mkdir -p dist && cp bench.sh out.json dist && sh TOP/link/dist/bench.sh"],
    ["cp out.json /dev/null && sh TOP/link/dist/bench.sh"],
    ["cp out.json /dev/null; TOP/link/new.sh # why\ncp out.json /dev/null"],
    ["TOP/link/new.sh && cp out.json /dev/null"],
    ["(test -f out.json && exec TOP/link/new.sh) | cat"],
    ["test -f out.json && TOP/link/new.sh >raw && cat raw"],
    ["test -f out.json && my-bench | cat"],
    ["set -e; cd sub; for i in 1; do test -f ../out.json; TOP/link/new.sh; done"],
    ["sh -c 'test -f out.json && TOP/link/new.sh'"],
    ["test -f out.json && sh pinned.sh"],
    ["chmod +x TOP/link/new.sh out.json && TOP/link/new.sh >result", "--result-file", "result"],
    ["mkdir -p new && TOP/link/new.sh >new/result", "--result-file", "new/result"],
    ["sh outer.sh"],
    ["make pinned"],
    ["npm run -s pinned"],
    ['"$SCRIPT"', ...bothEnv("SCRIPT=TOP/link/new.sh")],
    ["cat TOP/built", "--build", "cp out.json TOP/built"],
  ])("refuses %s, which is the same code for both", async (command, ...flags) => {
    const expand = enterSlowHead();
    expect(await runGate(expand(command), ...flags.map(expand))).toMatchObject({
      exit: 64,
      err: expect.stringContaining("GATE_VERSION: both versions would measure"),
    });
  });

  test.each([
    ["sh checked.sh"],
    ["make checked"],
    ["cat out.json >&2 && TOP/link/new.sh <<EOF\nEOF"],
    ["D=$PWD; cat out.json >&2 && TOP/link/new.sh"],
    ["sh TOP/link/dist/run.sh out.json"],
    ["cat out.json >&2 && TOP/link/dist/store.test <<EOF\nEOF"],
    ["sh load.sh TOP/link/lib"],
    ['sh load.sh "$LD_LIBRARY_PATH"'],
    ["TOP/venv/bin/python"],
  ])("does not pass %s, whose probe fails for another reason", async (command) => {
    const expand = enterSlowHead();
    const pinned = `cat out.json >&2 && sh "${process.cwd()}/bench.sh"`;
    writeFiles({
      "checked.sh": pinned,
      Makefile: `checked:\n\t@${pinned}\n`,
      "load.sh": 'cat "$1/store.so"',
    });
    runShell("git add checked.sh Makefile load.sh; git commit -qm more");
    writeFiles({
      "dist/run.sh": `test -f "$1" && echo '${formatTime(300)}'`,
      "dist/store.test": `#!/bin/sh\necho '${formatTime(300)}'; exit\n\0`,
      "lib/store.so": formatTime(300),
      "../venv/bin/python": '#!/bin/sh\ncat "$(cat "$(dirname "$0")"/../lib/*/*/*.pth)/out.json"',
      "../venv/lib/python3/site-packages/store.pth": process.cwd(),
    });
    if (command.includes("LD_")) vi.stubEnv("LD_LIBRARY_PATH", expand("TOP/link/lib"));
    expect(await runGate(expand(command))).toMatchObject({
      exit: 2,
      out: expect.stringContaining("both versions may have measured"),
    });
  });

  test.each([
    ["sh TOP/link/driver.sh"],
    ["sh bench.sh TOP/link/dist"],
    ["cat bench.sh >&2 && sh TOP/link/driver.sh <<EOF\nEOF"],
    ["sh TOP/link/node_modules/tool.sh"],
    ["sh logging.sh", "--shared", "."],
    ["sh TOP/link/dist/tool.sh", "--shared", "dist"],
  ])("passes %s if the change does not touch what it measures", async (command, ...flags) => {
    const expand = enterSlowHead();
    writeFiles({ "out.json": formatTime(100), "sub/a": "changed" });
    writeFiles({
      ".gitignore": "dist\nnode_modules",
      "node_modules/tool.sh": "sh bench.sh",
      "dist/tool.sh": "sh bench.sh",
    });
    const { exit, err } = await runGate(expand(command), ...flags);
    expect(exit, err).toBe(0);
  });

  test.each(["| tee -a TOP/link/log", '| tee -a "$WORKSPACE/log"', "; pwd >>TOP/link/log"])(
    "lets both versions write to one new file with %s",
    async (rest) => {
      const expand = enterSlowHead();
      await runGate(expand(`test -f out.json || exit; echo >>TOP/runs; cat out.json ${rest}`));
      const countLines = (file: string) => fs.readFileSync(file, "utf8").split("\n").length;
      expect(countLines("log")).toBeGreaterThanOrEqual(countLines("../runs"));
    },
  );

  test.each(["../..", '"$(dirname "$0")/../../.."'])(
    "keeps a probe that cleans %s away from the user's files",
    async (root) => {
      const expand = enterSlowHead();
      writeFiles({ "sub/b/a": "" });
      runShell("git add sub; git commit -qm deeper");
      writeFiles({
        "sub/b/c/clean.sh": `set -e; (cd ${root}; rm -rf build); cat ../../out.json`,
        "../tmp/build/mine": "",
      });
      vi.stubEnv("TMPDIR", expand("TOP/tmp"));
      process.chdir("sub/b");
      expect(await runGate(expand("sh TOP/link/sub/b/c/clean.sh"))).toMatchObject({ exit: 1 });
      expect(fs.existsSync(expand("TOP/tmp/build/mine"))).toBe(true);
    },
  );

  test("says when a folder is compared with itself", async () => {
    enterSlowHead();
    const out = expect.stringContaining("base and head are one folder");
    expect(await runGate("cat out.json", "--base", "../link")).toMatchObject({ exit: 0, out });
  });
});

describe("a command of ringbench", () => {
  async function prepare(args: string) {
    const expand = enterSlowHead();
    const experiment = "engine: [lsm, TOP/my repo/mine.ts]\nworkload:\n  name: TOP/link/work.ts\n";
    writeFiles({ "../a.yaml": expand(experiment) });
    const parent = expand("TOP");
    const create = (given: string, side: string) =>
      new Checkout({ given, side, parent, onStep: () => {} });
    const pair = new VersionPair(
      { base: create("../old", "base"), head: create(".", "head") },
      { env: { base: {}, head: {} }, signal: new AbortController().signal, warn: () => {} },
    );
    return { expand, ...(await prepareModules(pair, expand(args).split(" "), parent)) };
  }

  test.each(["TOP/link/mine.ts", "../link/mine.ts", "TOP/old/mine.ts"])(
    "loads the engine %s from each version, and shares the workload",
    async (engine) => {
      const rest = "--benchmarks TOP/link/work.ts";
      const { args, baseArgs, expand } = await prepare(`engines --engines=lsm,${engine} ${rest}`);
      const expected = expand(`engines --engines=lsm,./mine.ts ${rest}`).split(" ");
      expect([args, baseArgs]).toEqual([expected, expected]);
    },
  );

  test("does the same in a copy of the experiment file", async () => {
    const { baseArgs, expand } = await prepare("run TOP/a.yaml");
    expect(fs.readFileSync(baseArgs![1]!, "utf8")).toBe(
      expand("engine: [lsm, ./mine.ts]\nworkload:\n  name: TOP/link/work.ts\n"),
    );
  });

  test("refuses an engine that both would load from head", async () => {
    await expect(prepare("engines --engines TOP/link/new.ts")).rejects.toThrow(
      /both versions would measure .*new.ts/,
    );
  });
});
