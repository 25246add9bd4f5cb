// The files of `ringbench new gate`. They are a package of their own within the repository, so that
// its package.json, its lock file and its version of Node stay as they are.

import fs from "node:fs";
import path from "node:path";
import { shellWord } from "../../../../reports/text/format.ts";
import { readInput } from "../../../system/input-file.ts";
import { UsageError } from "../../../system/usage.ts";
import {
  type ModuleType,
  packageFiles,
  type Starter,
  type StarterFile,
  starterText,
  withReadme,
} from "./starter.ts";
import type { Tarball } from "./tarball.ts";

const HOME = "perf-gate";
const ADAPTER = `${HOME}/gated-engine.js`;
const WORKFLOW = `.github/workflows/${HOME}.yml`;
const OTHER_LOCKS = ["pnpm-lock.yaml", "yarn.lock", "bun.lock", "bun.lockb"];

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

/** @throws UsageError when the repository cannot have a gate with these flags */
export function gateStarter(dir: string, flags: GateStarterFlags, tarball: Tarball): Starter {
  if (!fs.existsSync(path.join(dir, ".git"))) {
    throw new UsageError(
      `${dir} is not the top folder of a git repository, and a gate compares commits: ` +
        "name that folder, or run `git init` first",
    );
  }
  const manifest = manifestOf(dir);
  const type = flags.type ?? (manifest.type === "module" ? "module" : "commonjs");
  const build = flags.build ?? buildOf(dir, manifest);
  const isBuilt = flags.build !== undefined || manifest.scripts?.build !== undefined;
  const isOwn = flags.engine !== undefined;
  const engine = isOwn ? engineIn(dir, flags.engine, isBuilt) : ADAPTER;
  const scripts = { gate: "sh gate.sh", ringbench: "cd .. && ringbench" };
  const words = { build: shellWord(build || "true"), engine: shellWord(`./${engine}`) };
  const files = [
    ...(isOwn ? [] : [adapterOf(type)]),
    {
      path: `${HOME}/gate.sh`,
      about: "how a version is built, and what is measured",
      content: starterText("gate.sh", words),
    },
    ...packageFiles({ home: HOME, name: HOME, type, scripts, tools: [], ignored: [] }, tarball),
    {
      path: WORKFLOW,
      about: "runs the gate for each pull request on GitHub",
      content: starterText("gate-workflow.yml"),
    },
  ];
  const untilEdited = isOwn
    ? []
    : [`The gate measures a Map until you call your store in ${ADAPTER}.`];
  return {
    home: HOME,
    files: withReadme(files, HOME, (list) =>
      starterText("gate-readme.txt", { files: [list, ...untilEdited].join("\n\n") }),
    ),
    // The gate knows by git that an adapter is new.
    steps: ["npm install", `git add . ../${WORKFLOW}`, "npm run gate"],
    notes: [
      ...untilEdited,
      "Commit these files with the package-lock.json that `npm install` writes.",
    ],
  };
}

function manifestOf(dir: string): RepositoryManifest {
  const file = path.join(dir, "package.json");
  if (!fs.existsSync(file)) return {};
  const text = readInput(file);
  try {
    return JSON.parse(text) ?? {};
  } catch (error) {
    throw new UsageError(`${file} is not JSON (${(error as Error).message}): correct it first`);
  }
}

/** The command that makes a fresh checkout ready to run; empty if it needs none. */
function buildOf(dir: string, manifest: RepositoryManifest): string {
  const has = (name: string) => fs.existsSync(path.join(dir, name));
  const steps: string[] = [];
  const other = OTHER_LOCKS.find(has);
  if (has("package-lock.json") || has("npm-shrinkwrap.json")) steps.push("npm ci");
  else if (other !== undefined) {
    throw new UsageError(
      `${dir} has ${other}, which npm does not follow: ` +
        "name the command that installs and builds it with --build",
    );
  } else if (manifest.dependencies ?? manifest.devDependencies) {
    steps.push("npm install --no-package-lock");
  }
  if (manifest.scripts?.build !== undefined) steps.push("npm run build");
  return steps.join(" && ");
}

/** Returns the path from the top of the repository, which leads to each version's own file. */
function engineIn(dir: string, given: string, isBuilt: boolean): string {
  const file = path.resolve(dir, given);
  const engine = path.relative(dir, file);
  if (engine.split(path.sep)[0] === "..") {
    throw new UsageError(
      `--engine ${given} is outside of ${dir}, so both versions would be the same: ` +
        "name a file of the repository",
    );
  }
  if (engine.includes(",")) {
    throw new UsageError(`--engine ${given} has a comma, which separates engines: name one file`);
  }
  const found = fs.statSync(file, { throwIfNoEntry: false });
  if (found === undefined ? isBuilt : found.isFile()) return engine;
  throw new UsageError(
    `--engine ${given}: there is no file ${file}; name it from the top of the repository, ` +
      "or the command that makes it with --build",
  );
}

function adapterOf(type: ModuleType): StarterFile {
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
    about: "the adapter that is measured; call your store in it",
    content: starterText("gate-adapter.txt", syntax),
  };
}
