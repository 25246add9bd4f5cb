// The files that `ringbench new gate` generates. They form a separate package inside the
// repository, so that the repository's package.json, lock file and Node version stay unchanged.

import fs from "node:fs";
import path from "node:path";
import type { Command } from "commander";
import { quoteShellArg } from "../../../../reports/format.ts";
import {
  describeWrongPebbleBranch,
  PEBBLE_RELEASE_BRANCH,
  readGoModule,
} from "../../../drivers/go-recipe.ts";
import { findOwnEngine, type OwnEngine } from "../../../drivers/own-engine.ts";
import { tryGit } from "../../../methods/gate/checkout/git.ts";
import { UsageError } from "../../../system/usage.ts";
import { GATE_DIR, type Repository, readRepository, type Toolchain } from "./repository.ts";
import {
  createPackageFiles,
  type ModuleType,
  renderStarterTemplate,
  type Starter,
  type StarterFile,
  withReadme,
} from "./starter.ts";
import type { Tarball } from "./tarball.ts";

const ADAPTER = `${GATE_DIR}/gated-engine.js`;
const WORKFLOW = `.github/workflows/${GATE_DIR}.yml`;
const PACKAGE = {
  name: GATE_DIR,
  scripts: { gate: "sh gate.sh", ringbench: "cd .. && ringbench" },
};
const NON_NPM_LOCK_FILES = ["pnpm-lock.yaml", "yarn.lock", "bun.lock", "bun.lockb"];

/** The pattern `./...` leaves out folders that have a go.mod (`go help packages`). */
const GO_MODULE_FILE: StarterFile = {
  path: `${GATE_DIR}/go.mod`,
  about: "keeps this folder out of your Go module, and out of ./...",
  content: `// This file keeps node_modules out of the enclosing module.\nmodule ${GATE_DIR}\n`,
};

/**
 * The native engines are optional dependencies, and take more space than all the rest.
 * Without them, `npm install` takes 67 MB.
 */
const NPM_SETTINGS_FILE: StarterFile = {
  path: `${GATE_DIR}/.npmrc`,
  about: "leaves out ringbench's native engines, which this gate does not use",
  content: "omit=optional\n",
};

/** The gate runs in the root folder, whose .gitignore belongs to the user. */
const RESULTS_IGNORE_FILE: StarterFile = {
  path: "results/.gitignore",
  about: "ignores the reports and the temporary data of ringbench",
  content: "*\n!.gitignore\n",
};

/** Follows the step that runs the gate of a store, which explains a regression. */
const UPLOAD_STEP = `      - name: Upload the flame graph of a regression
        if: failure()
        uses: actions/upload-artifact@v7
        with:
          name: flame-graph
          path: results/gate-flame-graph.html
          if-no-files-found: ignore
`;

export interface GateStarterFlags {
  readonly engine?: string;
  readonly build?: string;
  readonly type: ModuleType | undefined;
}

/** The parts in which the gate of a store differs from that of a project's own benchmark. */
export interface GatePlan {
  /** The template of gate.sh, and its values. */
  readonly script: readonly [template: string, values: Readonly<Record<string, string>>];
  /** The adapter of a store. */
  readonly adapter?: StarterFile;
  /** Whether the gate needs none of ringbench's optional packages. */
  readonly omitsEngines?: true;
  /** The toolchains that the workflow sets up. */
  readonly toolchains: readonly Toolchain[];
  /** Whether a driver is built, which may need a newer Go than the repository. */
  readonly buildsDriver?: true;
  /** The base outside of a pull request, if the default branch cannot be built. */
  readonly localBase?: string;
  /** The commands of the step of the workflow that runs the gate. */
  readonly run: string;
  /** The steps of the workflow after that one. */
  readonly laterSteps: string;
  /** The page of docs/guides that the README refers to. */
  readonly guide: string;
  readonly notes: readonly string[];
}

/** How an add-on gates the benchmarks that a repository has already. */
export interface GatePlanner {
  addFlags(command: Command): void;
  /** Returns undefined unless its flags name a benchmark. */
  planGiven(repository: Repository, flags: GateStarterFlags): GatePlan | undefined;
  /** Returns undefined if it finds no benchmark. */
  planFound(repository: Repository, flags: GateStarterFlags): GatePlan | undefined;
  readonly notFoundNote: string;
}

/** The parts of a gate that depend on where its ringbench is installed. */
interface Installation extends Pick<Starter, "files" | "steps" | "notes"> {
  /** The folder of the package that depends on ringbench, relative to the repository. */
  readonly home: string;
  /** The lines of the workflow's step that installs it. */
  readonly workflowStep: readonly string[];
  /** The sentence of the README that says how to install it. */
  readonly instruction: string;
}

/**
 * @param tarball the ringbench to pin; undefined to use the one that the project depends on
 * @throws UsageError when a gate cannot be set up in the repository with these flags
 */
export function createGateStarter(
  dir: string,
  flags: GateStarterFlags,
  tarball: Tarball | undefined,
  planner?: GatePlanner,
): Starter {
  const repository = readRepository(dir);
  const type = flags.type ?? (repository.manifest.type === "module" ? "module" : "commonjs");
  const plan = planner?.planGiven(repository, flags) ?? planGate(repository, flags, type, planner);
  const installation =
    tarball === undefined
      ? planReuse(repository, flags, type)
      : planInstallation(repository, plan, type, tarball);
  const [template, values] = plan.script;
  const launcher = renderStarterTemplate("gate-launcher.sh", { home: installation.home });
  const workflow = renderStarterTemplate("gate-workflow.txt", {
    setup: formatSetupSteps(repository, plan),
    install: installation.workflowStep.join("\n        "),
    run: plan.run,
  });
  const baseFlag = plan.localBase === undefined ? "" : ` -- --base ${plan.localBase}`;
  const ignoreFiles = needsIgnoreFile(dir) ? [RESULTS_IGNORE_FILE] : [];
  const outside = [WORKFLOW, ...ignoreFiles.map((file) => file.path)].map((file) => `../${file}`);
  const files = [
    ...(plan.adapter ? [plan.adapter] : []),
    {
      path: `${GATE_DIR}/gate.sh`,
      about: "defines how a version is built, and what is measured",
      content: renderStarterTemplate(template, { ...values, launcher }),
    },
    ...installation.files,
    ...ignoreFiles,
    {
      path: WORKFLOW,
      about: "runs the gate for each pull request on GitHub",
      content: workflow + plan.laterSteps,
    },
  ];
  return {
    home: GATE_DIR,
    files: withReadme(files, GATE_DIR, (list) =>
      renderStarterTemplate("gate-readme.txt", {
        install: installation.instruction,
        files: [list, ...plan.notes].join("\n\n"),
        packages: path.relative(GATE_DIR, `${installation.home}/node_modules`),
        guide: plan.guide,
      }),
    ),
    // `git add` is needed because the gate uses git to detect that the adapter is new.
    steps: [...installation.steps, `git add . ${outside.join(" ")}`, `npm run gate${baseFlag}`],
    notes: [...plan.notes, ...installation.notes],
  };
}

function planInstallation(
  repository: Repository,
  { omitsEngines }: GatePlan,
  type: ModuleType,
  tarball: Tarball,
): Installation {
  const options = { ...PACKAGE, home: GATE_DIR, type, tools: [], ignored: [] };
  return {
    home: GATE_DIR,
    files: [
      ...createPackageFiles(options, tarball),
      ...(omitsEngines ? [NPM_SETTINGS_FILE] : []),
      ...(repository.files.includes("go.mod") ? [GO_MODULE_FILE] : []),
    ],
    workflowStep: ["run: npm ci", `working-directory: ${GATE_DIR}`],
    instruction: "Run `npm install` here, and commit `package-lock.json`, which CI needs.",
    steps: ["npm install"],
    notes: ["Commit these files with the package-lock.json that `npm install` writes."],
  };
}

function planReuse(
  repository: Repository,
  { build }: GateStarterFlags,
  type: ModuleType,
): Installation {
  const manifest = {
    path: `${GATE_DIR}/package.json`,
    about: "the scripts, which use the ringbench of your project",
    content: `${JSON.stringify({ ...PACKAGE, private: true, type }, null, 2)}\n`,
  };
  // With another package manager, only the user's build command can install the packages.
  const isOtherManager = NON_NPM_LOCK_FILES.some((name) => repository.files.includes(name));
  const command = (isOtherManager && build) || inferInstallCommand(repository);
  return {
    home: ".",
    files: [manifest],
    workflowStep: [`run: ${JSON.stringify(command)}`],
    instruction: "It uses the ringbench of the project, so install the project's packages first.",
    steps: [],
    notes: ["The gate uses the ringbench in your package.json. To pin another, pass --from."],
  };
}

/** Returns false if results/ is ignored already, or is the project's own. */
function needsIgnoreFile(dir: string): boolean {
  const lstat = (name: string) => fs.lstatSync(path.join(dir, name), { throwIfNoEntry: false });
  if (lstat("results")?.isDirectory() === false || lstat(RESULTS_IGNORE_FILE.path)) return false;
  const succeeds = (...args: string[]) => tryGit("-C", dir, ...args) !== undefined;
  return (
    !succeeds("check-ignore", "--quiet", RESULTS_IGNORE_FILE.path) &&
    !succeeds("ls-files", "--error-unmatch", "results")
  );
}

function planGate(
  repository: Repository,
  flags: GateStarterFlags,
  type: ModuleType,
  planner: GatePlanner | undefined,
): GatePlan {
  if (flags.engine !== undefined || flags.type !== undefined) {
    return planStoreGate(repository, flags, type);
  }
  const wrongBranch = describeWrongPebbleBranch(readGoModule(repository.read("go.mod")));
  if (wrongBranch !== undefined) {
    throw new UsageError(`${wrongBranch}, or gate a benchmark of this one with --command`);
  }
  const engine = findOwnEngine(repository);
  if (engine !== undefined) return planEngineGate(engine, flags);
  const found = planner?.planFound(repository, flags);
  if (found !== undefined) return found;
  const plan = planStoreGate(repository, flags, type);
  return { ...plan, notes: [...(planner ? [planner.notFoundNote] : []), ...plan.notes] };
}

function planEngineGate({ name, toolchain }: OwnEngine, { build }: GateStarterFlags): GatePlan {
  const isPebble = name === "pebble";
  const baseNote =
    "The driver cannot be built with Pebble's default branch. Outside of a pull request, name " +
    "the release branch with --base.";
  return {
    script: ["gate-engine.sh", { build: quoteShellArg(build || "true"), engine: `${name}@.` }],
    omitsEngines: true,
    toolchains: [toolchain],
    buildsDriver: true,
    ...(isPebble && { localBase: `origin/${PEBBLE_RELEASE_BRANCH}` }),
    run: "npm run gate",
    laterSteps: UPLOAD_STEP,
    guide: "gate.md",
    notes: [
      `Found ${name}, which the gate measures through ringbench's driver. To gate a benchmark of ` +
        'your own instead, remove these files and run `new gate` again with --command "COMMAND".',
      ...(isPebble ? [baseNote] : []),
    ],
  };
}

function planStoreGate(
  repository: Repository,
  flags: GateStarterFlags,
  type: ModuleType,
): GatePlan {
  const { dir, manifest } = repository;
  const build = flags.build ?? inferBuildCommand(repository);
  const hasBuildStep = flags.build !== undefined || manifest.scripts?.build !== undefined;
  const hasCustomEngine = flags.engine !== undefined;
  const engine = hasCustomEngine ? resolveEnginePath(dir, flags.engine, hasBuildStep) : ADAPTER;
  const values = { build: quoteShellArg(build || "true"), engine: quoteShellArg(`./${engine}`) };
  return {
    script: ["gate.sh", values],
    ...(!hasCustomEngine && { adapter: createAdapterFile(type) }),
    toolchains: [],
    run: "npm run gate",
    laterSteps: UPLOAD_STEP,
    guide: "gate.md",
    notes: hasCustomEngine ? [] : [`The gate fails until you connect your store in ${ADAPTER}.`],
  };
}

/** Returns the lines that replace the comment `# {{setup}}` among the steps of the workflow. */
function formatSetupSteps({ files }: Repository, { toolchains, buildsDriver }: GatePlan): string {
  if (toolchains.length === 0) return "If your build needs more than npm, set it up here.";
  const nodeFile = [".nvmrc", ".node-version"].find((name) => files.includes(name));
  const nodeVersion = nodeFile ? `node-version-file: ${nodeFile}` : "node-version: lts/*";
  // actions/setup-go sets GOTOOLCHAIN=local, so Go cannot fetch the version that a driver needs.
  const goVersion = buildsDriver
    ? "go-version: stable"
    : `go-version-file: ${findGoVersionFile(files)}`;
  const steps = {
    go: ["- uses: actions/setup-go@v6", "  with:", `    ${goVersion}`],
    // GitHub's runners have rustup and stable Rust. This installs what rust-toolchain.toml pins.
    rust: ["- run: rustup show active-toolchain || rustup toolchain install"],
    node: ["- uses: actions/setup-node@v6", "  with:", `    ${nodeVersion}`],
  };
  const lines = toolchains.flatMap((name) => steps[name]);
  return ["If your build needs more than this, set it up here.", ...lines].join("\n      ");
}

/** A workspace requires the newest Go of all its modules (https://go.dev/doc/toolchain). */
export function findGoVersionFile(files: readonly string[]): string | undefined {
  const inRoot = ["go.work", "go.mod"].find((name) => files.includes(name));
  return inRoot ?? files.find((file) => file.endsWith("/go.mod"));
}

/** Returns the command that makes a fresh checkout ready to run, or "" if none is needed. */
export function inferBuildCommand(repository: Repository): string {
  const build = repository.manifest.scripts?.build === undefined ? "" : "npm run build";
  return [inferInstallCommand(repository), build].filter(Boolean).join(" && ");
}

/** Returns the command that installs the project's packages, or "" if it has none. */
function inferInstallCommand({ dir, manifest }: Repository): string {
  const has = (name: string) => fs.existsSync(path.join(dir, name));
  if (has("package-lock.json") || has("npm-shrinkwrap.json")) return "npm ci";
  const otherLockFile = NON_NPM_LOCK_FILES.find(has);
  if (otherLockFile !== undefined) {
    throw new UsageError(
      `${dir} has ${otherLockFile}, which npm does not support: use --build to set the ` +
        "command that installs and builds the project",
    );
  }
  const hasPackages = (manifest.dependencies ?? manifest.devDependencies) !== undefined;
  return hasPackages ? "npm install --no-package-lock" : "";
}

/**
 * Returns the engine's path relative to the repository root, so that each version loads its own
 * copy.
 */
function resolveEnginePath(dir: string, given: string, hasBuildStep: boolean): string {
  const file = path.resolve(dir, given);
  const engine = path.relative(dir, file);
  if (engine.split(path.sep)[0] === "..") {
    throw new UsageError(
      `--engine ${given} is outside ${dir}, so both versions would measure the same file: ` +
        "use a file inside the repository",
    );
  }
  if (engine.includes(",")) {
    throw new UsageError(
      `--engine ${given} contains a comma, which separates engines: pass a single file`,
    );
  }
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found === undefined ? hasBuildStep : found.isFile()) return engine;
  throw new UsageError(
    `--engine ${given}: ${file} does not exist; use a path relative to the repository root, ` +
      "or use --build to set the command that creates it",
  );
}

function createAdapterFile(type: ModuleType): StarterFile {
  const syntax =
    type === "module"
      ? {
          imports: 'import { EngineError } from "ringbench";',
          store: 'import { Store } from "../index.js";',
          exported: "export const engine",
        }
      : {
          imports: 'const { EngineError } = require("ringbench");',
          store: 'const { Store } = require("../index.js");',
          exported: "exports.engine",
        };
  return {
    path: ADAPTER,
    about: "the adapter that is measured; connect your store here",
    content: renderStarterTemplate("gate-adapter.txt", syntax),
  };
}
