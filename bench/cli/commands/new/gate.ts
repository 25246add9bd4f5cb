// The files that `ringbench new gate` generates. They form a separate package inside the
// repository, so that the repository's package.json, lock file and Node version stay unchanged.

import fs from "node:fs";
import path from "node:path";
import { quoteShellArg } from "../../../../reports/text/format.ts";
import { readInput } from "../../../system/input-file.ts";
import { UsageError } from "../../../system/usage.ts";
import {
  createPackageFiles,
  type ModuleType,
  renderStarterTemplate,
  type Starter,
  type StarterFile,
  withReadme,
} from "./starter.ts";
import type { Tarball } from "./tarball.ts";

const PACKAGE_DIR = "perf-gate";
const ADAPTER = `${PACKAGE_DIR}/gated-engine.js`;
const WORKFLOW = `.github/workflows/${PACKAGE_DIR}.yml`;
const NON_NPM_LOCK_FILES = ["pnpm-lock.yaml", "yarn.lock", "bun.lock", "bun.lockb"];

export interface GateStarterFlags {
  readonly engine?: string;
  readonly build?: string;
  readonly type: ModuleType | undefined;
}

interface RepositoryManifest {
  readonly type?: string;
  readonly scripts?: { readonly build?: string };
  readonly dependencies?: object;
  readonly devDependencies?: object;
}

/** @throws UsageError when a gate cannot be set up in the repository with these flags */
export function createGateStarter(dir: string, flags: GateStarterFlags, tarball: Tarball): Starter {
  if (!fs.existsSync(path.join(dir, ".git"))) {
    throw new UsageError(
      `${dir} is not the root of a git repository, which a gate requires to compare commits: ` +
        "pass the root folder, or run `git init` first",
    );
  }
  const manifest = readManifest(dir);
  const type = flags.type ?? (manifest.type === "module" ? "module" : "commonjs");
  const build = flags.build ?? inferBuildCommand(dir, manifest);
  const hasBuildStep = flags.build !== undefined || manifest.scripts?.build !== undefined;
  const hasCustomEngine = flags.engine !== undefined;
  const engine = hasCustomEngine ? resolveEnginePath(dir, flags.engine, hasBuildStep) : ADAPTER;
  const scripts = { gate: "sh gate.sh", ringbench: "cd .. && ringbench" };
  const templateValues = {
    build: quoteShellArg(build || "true"),
    engine: quoteShellArg(`./${engine}`),
  };
  const files = [
    ...(hasCustomEngine ? [] : [createAdapterFile(type)]),
    {
      path: `${PACKAGE_DIR}/gate.sh`,
      about: "defines how a version is built, and what is measured",
      content: renderStarterTemplate("gate.sh", templateValues),
    },
    ...createPackageFiles(
      { home: PACKAGE_DIR, name: PACKAGE_DIR, type, scripts, tools: [], ignored: [] },
      tarball,
    ),
    {
      path: WORKFLOW,
      about: "runs the gate for each pull request on GitHub",
      content: renderStarterTemplate("gate-workflow.yml"),
    },
  ];
  const placeholderNotes = hasCustomEngine
    ? []
    : [`The gate measures a placeholder Map until you connect your store in ${ADAPTER}.`];
  return {
    home: PACKAGE_DIR,
    files: withReadme(files, PACKAGE_DIR, (list) =>
      renderStarterTemplate("gate-readme.txt", { files: [list, ...placeholderNotes].join("\n\n") }),
    ),
    // `git add` is needed because the gate uses git to detect that the adapter is new.
    steps: ["npm install", `git add . ../${WORKFLOW}`, "npm run gate"],
    notes: [
      ...placeholderNotes,
      "Commit these files with the package-lock.json that `npm install` writes.",
    ],
  };
}

function readManifest(dir: string): RepositoryManifest {
  const file = path.join(dir, "package.json");
  if (!fs.existsSync(file)) return {};
  const text = readInput(file);
  try {
    return JSON.parse(text) ?? {};
  } catch (error) {
    throw new UsageError(`${file} is not valid JSON (${(error as Error).message}): fix it first`);
  }
}

/** Returns the command that makes a fresh checkout ready to run, or "" if none is needed. */
function inferBuildCommand(dir: string, manifest: RepositoryManifest): string {
  const has = (name: string) => fs.existsSync(path.join(dir, name));
  const steps: string[] = [];
  const otherLockFile = NON_NPM_LOCK_FILES.find(has);
  if (has("package-lock.json") || has("npm-shrinkwrap.json")) steps.push("npm ci");
  else if (otherLockFile !== undefined) {
    throw new UsageError(
      `${dir} has ${otherLockFile}, which npm does not support: use --build to set the ` +
        "command that installs and builds the project",
    );
  } else if (manifest.dependencies ?? manifest.devDependencies) {
    steps.push("npm install --no-package-lock");
  }
  if (manifest.scripts?.build !== undefined) steps.push("npm run build");
  return steps.join(" && ");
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
