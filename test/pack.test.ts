// Tests the package as a new user gets it: installed into an empty folder, and run there by the
// Node that runs this test.
//
// With RINGBENCH_INSTALL=1, CI follows the manual's commands to install from the tarball, then
// runs the default benchmark and imports every export. Nightly runs do that from a Git URL too, and
// with every version of npm. They also inspect the tarball, installed without optional dependencies
// to prove that the native engines may be absent.

import { execFile, spawnSync } from "node:child_process";
import {
  cpSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { homedir, tmpdir } from "node:os";
import { delimiter, dirname, join, relative } from "node:path";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { SURFACE } from "./promises/releases.ts";
import { installNpm, NPM_VERSIONS, readCommands } from "./support/npm-versions.ts";
import { copyTarball } from "./support/tarball.ts";
import { readText } from "./tidy/checkout.ts";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const PACKAGE = JSON.parse(readFileSync(join(ROOT, "package.json"), "utf8")) as {
  version: string;
  exports: Record<string, string | Record<string, string>>;
};

let tempDir: string;
let installed: string;

/**
 * Returns an environment with this test's Node first on the PATH, and no inherited npm variables.
 */
function createTestEnvironment(): NodeJS.ProcessEnv {
  const path = `${dirname(process.execPath)}${delimiter}${process.env.PATH}`;
  return { ...createUserEnvironment(), PATH: path };
}

/** Returns the environment of a user's shell. */
function createUserEnvironment(): NodeJS.ProcessEnv {
  const inherited = Object.entries(process.env).filter(
    ([name]) =>
      !/^(npm_(lifecycle|package|command|execpath|node)|npm_config_local_prefix)/i.test(name) &&
      // The variable that hides this machine's drivers stays, or they would replace their bindings.
      !/^RINGBENCH_(?!DRIVERS$)/.test(name) &&
      !/^(VITEST|NODE_OPTIONS|NODE_PATH|INIT_CWD|NO_COLOR|FORCE_COLOR)/.test(name),
  );
  const folders = (process.env.PATH ?? "").split(delimiter);
  const systemFolders = folders.filter((folder) => !/node_modules|node-gyp-bin/.test(folder));
  return { ...Object.fromEntries(inherited), PATH: systemFolders.join(delimiter), NO_COLOR: "1" };
}

const isNightly = process.env.RINGBENCH_NIGHTLY === "1";
const whenNightly = describe.skipIf(!isNightly);

/** Runs a command to completion and returns its stdout. A failure shows both streams. */
function run(cwd: string, command: string, ...args: string[]): string {
  const { status, stdout, stderr, error } = spawnSync(command, args, {
    cwd,
    env: createTestEnvironment(),
    encoding: "utf8",
    stdio: ["ignore", "pipe", "pipe"],
    maxBuffer: 64 * 1024 * 1024,
  });
  if (status === 0) return stdout;
  throw new Error(`${command} ${args.join(" ")}: ${error ?? status}\n${stdout}\n${stderr}`);
}

function runRingbench(...args: string[]): string {
  return run(tempDir, join(tempDir, "node_modules", ".bin", "ringbench"), ...args);
}

// Installing takes minutes on a busy machine. It is asynchronous so that this process keeps
// responding to vitest.
const execute = promisify(execFile);

/**
 * In a CommonJS subfolder, requires all exports, then compiles the example engine and runs the
 * conformance suite on it.
 */
async function checkCommonJsProject(projectDir: string): Promise<void> {
  const project = join(projectDir, "common");
  mkdirSync(join(project, "src"), { recursive: true });
  writeFileSync(join(project, "package.json"), '{ "type": "commonjs" }\n');
  const requires = Object.keys(PACKAGE.exports).map((entry) => {
    return `require("ringbench${entry.slice(1)}");`;
  });
  writeFileSync(join(project, "all.js"), `${requires.join("\n")}\nconsole.log("all");\n`);
  const { stdout } = await execute(process.execPath, ["all.js"], { cwd: project });
  expect(stdout).toBe("all\n");

  const example = join(
    projectDir,
    "node_modules",
    "ringbench",
    "docs",
    "examples",
    "tiny-engine.ts",
  );
  cpSync(example, join(project, "src", "mine.ts"));
  const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
  const types = ["--types", "node", "--typeRoots", join(ROOT, "node_modules", "@types")];
  const folders = ["--rootDir", "src", "--outDir", "dist"];
  const compilerArgs = ["--module", "nodenext", ...types, ...folders, "src/mine.ts"];
  await execute(process.execPath, [compiler, ...compilerArgs], { cwd: project });
  expect(readFileSync(join(project, "dist", "mine.js"), "utf8")).toContain("require(");
  const conform = ["conform", "dist/mine.js", "--filter", "basics", "--no-bench", "--json"];
  const command = join(projectDir, "node_modules", ".bin", "ringbench");
  const conformance = await execute(command, conform, {
    cwd: project,
    env: createTestEnvironment(),
  });
  expect(JSON.parse(conformance.stdout)).toMatchObject({ failed: 0 });
}

/** Compiles and runs the program and the test of docs/extend/library.md. */
async function runLibraryExamples(projectDir: string): Promise<void> {
  const blocks = [...readText("docs/extend/library.md").matchAll(/```ts\n([\s\S]*?)```/g)];
  const [program, check] = blocks.map(([, code]) => {
    return code!.replace('"workloadb"', '{ name: "workloadb", records: 100, operations: 500 }');
  });
  const node = (...args: string[]) => {
    return execute(process.execPath, args, { cwd: projectDir, env: createTestEnvironment() });
  };
  const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
  // The project does not have @types/node, so the declarations must not depend on it.
  const compile = () => node(compiler, "--strict", "--noEmit", "--module", "nodenext", "bench.mts");
  writeFileSync(join(projectDir, "bench.mts"), program!.replace("repeat", "repaet"));
  await expect(compile()).rejects.toMatchObject({ stdout: expect.stringContaining("repaet") });
  writeFileSync(join(projectDir, "bench.mts"), program!);
  await compile();
  const { stdout, stderr } = await node("bench.mts");
  expect(stderr).toBe("");
  expect(stdout.match(/^(lsm|hashlog) \d/gm)).toHaveLength(6);
  expect(stdout).toMatch(/results\/[\w-]+\/report\.html\n$/);

  symlinkSync(join(ROOT, "node_modules", "vitest"), join(projectDir, "node_modules", "vitest"));
  const runTest = (limit: string) => {
    writeFileSync(join(projectDir, "limit.test.mts"), check!.replace("< 5 ms", `< ${limit}`));
    return node(join(ROOT, "node_modules", "vitest", "vitest.mjs"), "run", "limit.test.mts");
  };
  await runTest("100000 s");
  const failed = { stderr: expect.stringContaining('"verdict": "fails"') };
  await expect(runTest("0.001 ns")).rejects.toMatchObject(failed);
}

const isInstallEnabled = process.env.RINGBENCH_INSTALL === "1";
const SOURCES = ["a tarball", "a Git URL"] as const;

const INSTALLS = NPM_VERSIONS.flatMap((npm) => SOURCES.map((source) => ({ npm, source }))).filter(
  // An install from a Git URL takes minutes, because npm first builds the package.
  ({ npm, source }) => isNightly || (source === "a tarball" && npm === 12),
);
const INSTALL_COMMANDS = readCommands(
  readText("docs/extend/starting-a-project.md"),
  "## Installing ringbench in a project",
);
/** With a Git URL, npm first installs the dev dependencies of a clone, and builds it. */
const INSTALL_TIMEOUT_MS = 1_800_000;
const EXAMPLE_ADDRESS = "git+file:///path/to/a/clone";

/** Creates a project in `projectDir`, and runs all but the last of the manual's commands there. */
async function installAsDocumented(source: string, projectDir: string, env: NodeJS.ProcessEnv) {
  mkdirSync(projectDir);
  let address = `"git+file://${ROOT}"`;
  if (source === "a tarball") {
    await copyTarball(projectDir, env);
    address = `./ringbench-${PACKAGE.version}.tgz`;
  }
  writeFileSync(join(projectDir, "package.json"), '{ "private": true, "type": "module" }\n');
  const script = INSTALL_COMMANDS.slice(0, -1).join("\n").replace(EXAMPLE_ADDRESS, address);
  await execute("sh", ["-ec", script], { cwd: projectDir, env });
  // Without the package, npx would fetch an unrelated one of that name from the registry.
  expect(existsSync(join(projectDir, "node_modules", ".bin", "ringbench"))).toBe(true);
}

/** The engines that every supported platform has. */
const ENGINES = ["hashlog", "lsm", "memory", "sqlite", "leveldb", "lmdb"];

/** Returns the distinct engines of a result's rows. */
function listEngines(result: string): string[] {
  const { rows } = JSON.parse(result) as { rows: { engine: string }[] };
  return [...new Set(rows.map(({ engine }) => engine))];
}

/** Returns a program that imports every promised value, and prints `all`. */
function formatImports(): string {
  const lines = Object.entries(SURFACE.exports).map(([subpath, { values }], i) => {
    const names = values.map((name) => `${name} as ${name}${i}`).join(", ");
    return `import { ${names} } from "ringbench${subpath.slice(1)}";`;
  });
  return `${lines.join("\n")}\nconsole.log("all");\n`;
}

async function checkHelpPage(projectDir: string): Promise<void> {
  const command = join(projectDir, "node_modules", ".bin", "ringbench");
  const { stdout } = await execute(command, ["gate", "--help"], {
    cwd: projectDir,
    env: createTestEnvironment(),
  });
  const [page = ""] = /\S+gate\.md/.exec(stdout) ?? [];
  expect(page).toBe("node_modules/ringbench/docs/guides/gate.md");
  expect(existsSync(join(projectDir, page))).toBe(true);
}

const whenInstalled = describe.skipIf(!isInstallEnabled).each(INSTALLS);

whenInstalled("installed by npm $npm from $source (RINGBENCH_INSTALL)", ({ npm, source }) => {
  let dir = "";
  let projectDir = "";
  let env: NodeJS.ProcessEnv = {};
  const shell = (command: string) => execute("sh", ["-ec", command], { cwd: projectDir, env });

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "ringbench-install-"));
    projectDir = join(dir, "project");
    env = await installNpm(npm, join(dir, "npm"), createUserEnvironment());
    await installAsDocumented(source, projectDir, env);
  }, INSTALL_TIMEOUT_MS);
  afterAll(() => rmSync(dir, { recursive: true, force: true }));

  test("the project gets no Node of its own", async () => {
    expect((await shell("npm --version")).stdout).toMatch(new RegExp(`^${npm}\\.`));
    expect(existsSync(join(projectDir, "node_modules", "node"))).toBe(false);
  });

  test("the default benchmark runs and writes its report", async () => {
    const engines = ["hashlog", "lsm", "memory"];
    const size = "--seconds 1 --quorum-operations 200 --out report";
    const { stdout } = await shell(`${INSTALL_COMMANDS.at(-1)} ${size}`);
    expect(stdout).toContain("operations/s in YCSB");
    const measured = listEngines(readFileSync(join(projectDir, "report", "result.json"), "utf8"));
    expect(measured).toEqual(expect.arrayContaining(engines));
    // The other rows are those of a cluster, at nine pairs of quorums.
    expect(measured.length).toBeGreaterThanOrEqual(engines.length + 9);
    expect(existsSync(join(projectDir, "report", "report.html"))).toBe(true);
  });

  test("the engines load, native ones included", async () => {
    const size = "--benchmarks fillseq --records 100 --repeat 1 --json";
    const { stdout } = await shell(`npx ringbench engines --engines ${ENGINES} ${size}`);
    expect(listEngines(stdout)).toEqual(ENGINES);
  });

  test("help refers to docs pages that exist", () => checkHelpPage(projectDir));

  test("the promised exports can be imported", async () => {
    writeFileSync(join(projectDir, "imports.js"), formatImports());
    const { stdout } = await execute(process.execPath, ["imports.js"], { cwd: projectDir });
    expect(stdout).toBe("all\n");
  });

  test("a user engine that tsc compiles to CommonJS passes conformance tests", async () => {
    await checkCommonJsProject(projectDir);
  });

  test("the examples in docs/extend/library.md compile and run", () =>
    runLibraryExamples(projectDir));
});

const EXAMPLES = ["shop-workload.ts", "tiny-engine.ts", "tiny-policy.ts", "tiny-store.ts"];

beforeAll(async () => {
  if (!isNightly) return;
  tempDir = mkdtempSync(join(tmpdir(), "ringbench-pack-"));
  installed = join(tempDir, "node_modules", "ringbench");
  const tarball = await copyTarball(tempDir, createTestEnvironment());
  writeFileSync(join(tempDir, "package.json"), '{ "private": true, "type": "module" }\n');
  const installFlags = ["--no-audit", "--no-fund", "--prefer-offline", "--omit=optional"];
  run(tempDir, "npm", "install", "--prefix", tempDir, ...installFlags, tarball);
  for (const name of EXAMPLES) cpSync(join(ROOT, "docs", "examples", name), join(tempDir, name));
});

afterAll(() => {
  if (!isNightly) return;
  rmSync(tempDir, { recursive: true, force: true });
});

whenNightly("nightly: the tarball", () => {
  /** Lists the files of the installed package. */
  function listInstalledFiles(): string[] {
    return readdirSync(installed, { recursive: true, withFileTypes: true })
      .filter((entry) => entry.isFile())
      .map((entry) => relative(installed, join(entry.parentPath, entry.name)));
  }

  test("contains only the package's code, licence and docs", () => {
    const rest = listInstalledFiles().filter(
      (path) =>
        !/^dist\/(engines|cluster|workloads|bench|reports)\//.test(path) &&
        !/^docs\/.*\.(?:md|png|svg|webp|ya?ml|sh)$|\/(?:README|FORMAT)\.md$/.test(path),
    );
    expect(rest.sort()).toEqual([
      ...["CHANGELOG.md", "CONTRIBUTING.md", "LICENSE", "README.md", "action.yml"],
      "dist/package.json",
      ...EXAMPLES.map((name) => `docs/examples/${name}`),
      "package.json",
    ]);
    const sources = listInstalledFiles().filter((path) =>
      /(?<!\.d)\.ts$|\.test\.|\bmicro\//.test(path),
    );
    expect(sources.sort()).toEqual(EXAMPLES.map((name) => `docs/examples/${name}`));
  });

  test("contains no paths of the build machine", () => {
    const machine = [ROOT, `${homedir()}/`];
    for (const path of listInstalledFiles()) {
      const text = readFileSync(join(installed, path), "utf8");
      for (const found of machine) expect(text, path).not.toContain(found);
    }
  });

  test("contains every file that package.json exports", () => {
    const targets = Object.values(PACKAGE.exports).flatMap((target) =>
      typeof target === "string" ? [target] : Object.values(target),
    );
    for (const target of targets) expect(existsSync(join(installed, target)), target).toBe(true);
  });

  test("installs without the optional native engines", () => {
    for (const name of ["classic-level", "lmdb", "@nxtedition/rocksdb"]) {
      expect(existsSync(join(tempDir, "node_modules", name)), name).toBe(false);
    }
  });
});

whenNightly("nightly: as a library", () => {
  test("its modules load, and its type declarations catch a type error", () => {
    const program = `
      import { EngineError, type Engine } from "ringbench";
      import * as conformance from "ringbench/conformance";
      const name = (engine: Engine): string => engine.name;
      console.log(name({ name: "x" } as Engine), typeof EngineError, typeof conformance);
    `;
    writeFileSync(join(tempDir, "use.ts"), program);
    expect(run(tempDir, process.execPath, "use.ts")).toBe("x function object\n");

    // The examples in the docs must also compile under the repository's strict settings.
    const project = {
      extends: join(ROOT, "tsconfig.json"),
      compilerOptions: { typeRoots: [join(ROOT, "node_modules", "@types")] },
      include: [],
      files: ["use.ts", ...EXAMPLES],
    };
    writeFileSync(join(tempDir, "tsconfig.json"), JSON.stringify(project));
    const compiler = join(ROOT, "node_modules", "typescript", "bin", "tsc");
    const check = () => run(tempDir, process.execPath, compiler, "-p", tempDir);
    check();
    writeFileSync(join(tempDir, "use.ts"), program.replace("engine.name", "engine.nickname"));
    expect(check).toThrow("nickname");
  });
});

whenNightly("nightly: the lsm engine", () => {
  test("names the missing optional package in a one-line error", () => {
    const program = `
      import { loadEngine } from "ringbench";
      await loadEngine("lsm").catch(({ code, message }) => console.log(code, message));
    `;
    writeFileSync(join(tempDir, "absent.ts"), program);
    const output = run(tempDir, process.execPath, "absent.ts");
    expect(output).toMatch(
      /^ENGINE_UNAVAILABLE cannot load engine lsm: .*--omit=optional\?\); .*\n$/,
    );
    // The remaining tests need lz4-napi's native binding for this machine, so install it now.
    const bindings = join("node_modules", "@antoniomuso");
    cpSync(join(ROOT, bindings), join(tempDir, bindings), { recursive: true });
  });

  test("flushes and compacts on a worker thread from the installed package", () => {
    const program = `
      import { openEngine, type EngineEvent } from "ringbench";
      const ended: string[] = [];
      const onEvent = ({ kind, phase }: EngineEvent) => void (phase === "end" && ended.push(kind));
      let workers = 0;
      process.on("worker", () => void workers++);
      const settings = { memtableBytes: 65_536, tableBytes: 65_536, levelBaseBytes: 65_536 };
      const engine = await openEngine("lsm", { dir: "lsm-data", settings, onEvent });
      const key = (i: number) => new TextEncoder().encode(String(i));
      for (let i = 0; i < 5_000; i++) await engine.put(key(i), new Uint8Array(100).fill(i));
      await engine.compact();
      const reads = Array.from({ length: 5_000 }, async (_, i) => (await engine.get(key(i)))?.[99]);
      const found = (await Promise.all(reads)).filter((byte, i) => byte === (i & 255)).length;
      await engine.close();
      console.log(workers, found, ended.includes("flush"), ended.includes("compaction"));
    `;
    writeFileSync(join(tempDir, "lsm.ts"), program);
    expect(run(tempDir, process.execPath, "lsm.ts")).toBe("1 5000 true true\n");
  });
});

whenNightly("nightly: a user-defined engine", () => {
  test("conforms when given by file name, and `verify` checks a store", () => {
    const filter = ["--filter", "basics", "--no-bench", "--json"];
    const { passed, failed } = JSON.parse(runRingbench("conform", "./tiny-engine.ts", ...filter));
    expect({ failed }).toEqual({ failed: 0 });
    expect(passed).toBeGreaterThan(5);
    expect(runRingbench("verify", "lsm-data")).toMatch(/^clean$/m);
  });
});

whenNightly("nightly: a user-defined store", () => {
  test("passes the conformance checks for stores", () => {
    const address = `./tiny-store.ts#files://${tempDir}/records`;
    expect(runRingbench("stores", "conform", "--store", address)).toMatch(/^(pass .*\n){5}$/);
  });
});

whenNightly("nightly: the Level adapter", () => {
  test("opens, writes and reads from the installed package", () => {
    const program = `
      import { RingbenchLevel } from "ringbench/level";
      const db = new RingbenchLevel<string, string>("level-data", { engine: "lsm" });
      await db.put("a", "1");
      console.log(await db.get("a"), await db.keys().all());
      await db.close();
    `;
    writeFileSync(join(tempDir, "level.ts"), program);
    expect(run(tempDir, process.execPath, "level.ts")).toBe("1 [ 'a' ]\n");
  });
});

whenNightly("nightly: the conformance suite", () => {
  test("runs a case that starts another process, from the installed package", () => {
    const program = `
      import { loadEngine, nodeFileSystem } from "ringbench";
      import { conformanceCases, runConformanceCase } from "ringbench/conformance";
      const options = { fileSystem: nodeFileSystem, tempDir: "conformance", specifier: "hashlog" };
      const engine = await loadEngine(options.specifier);
      const cases = conformanceCases().filter(
        ({ name, needs }) => name.startsWith("locking: ") && needs.includes("processes"),
      );
      for (const one of cases) {
        console.log((await runConformanceCase(one, engine, options)).outcome);
      }
    `;
    writeFileSync(join(tempDir, "conform.ts"), program);
    mkdirSync(join(tempDir, "conformance"));
    expect(run(tempDir, process.execPath, "conform.ts")).toMatch(/^(passed\n)+$/);
  });
});

whenNightly("nightly: as a command", () => {
  test("--version prints the version of the package", () => {
    expect(runRingbench("--version").trim()).toBe(PACKAGE.version);
  });

  test("compares two engines", () => {
    const benchmarks = ["fillrandom", "readrandom"];
    const engines = ["hashlog", "memory"];
    const output = runRingbench(
      ...["engines", "--engines", engines.join(","), "--suite", "db_bench"],
      ...["--benchmarks", benchmarks.join(","), "--records", "2000", "--json"],
    );
    const { rows } = JSON.parse(output) as { rows: Record<string, unknown>[] };
    expect(rows.map((row) => `${row.engine} ${row.benchmark}`).sort()).toEqual(
      engines.flatMap((engine) => benchmarks.map((benchmark) => `${engine} ${benchmark}`)),
    );
    for (const row of rows) {
      expect(row).toMatchObject({ operations: 2000, records: 2000, errors: 0 });
      expect(row.opsPerSec).toBeGreaterThan(0);
    }
  });

  test("reports an absent native engine in one line, without a row", () => {
    const args = ["engines", "--engines", "lmdb", "--records", "10", "--json"];
    const command = join(tempDir, "node_modules", ".bin", "ringbench");
    const all = ["--suite", "db_bench", "--benchmarks", "fillrandom"];
    const { status, stdout, stderr } = spawnSync(command, [...args, ...all], {
      cwd: tempDir,
      env: createTestEnvironment(),
      encoding: "utf8",
    });
    expect(stderr).toContain("lmdb");
    expect(stderr).not.toMatch(/^\s+at /m);
    expect(status).toBe(2);
    expect((JSON.parse(stdout) as { rows: unknown[] }).rows).toEqual([]);
  });
});
