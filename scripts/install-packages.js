// Runs `npm ci` if the packages of this clone are missing or stale. `npm start`, `npm test` and
// bin/ringbench run it first. With `--dev`, the development dependencies are required too.
//
// It is plain JavaScript without dependencies, so that even a Node without TypeScript can say that
// it is too old. It prints only to standard error, since standard output may be a JSON document.
//
// npm lists what it has installed in node_modules/.package-lock.json, after the install scripts
// have succeeded. That list is compared with the lock file by content: Git and `cp` change times.

import { spawnSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import { fileURLToPath } from "node:url";

const ROOT = fileURLToPath(new URL("..", import.meta.url));
const PID_FILE = path.join(ROOT, "npm-ci.pid");
/** The same as in engines/storage/node-version.ts, which an old Node cannot import. */
const NODE_VERSION_MIN = "26.10";
const POLL_INTERVAL_MS = 250;
/** Files by which pnpm, Yarn 1 and later Yarns mark their installations. */
const OTHER_MANAGERS = [".modules.yaml", ".yarn-integrity", ".yarn-state.yml"];

const needsDev = process.argv.includes("--dev");

if (isNodeTooOld()) {
  const advice = "install a newer Node, and put it first on the PATH";
  print(`requires Node ${NODE_VERSION_MIN} or later, found ${process.versions.node}; ${advice}`);
  process.exit(70);
}
try {
  if (findProblem() !== undefined) await installExclusively();
} catch (error) {
  print(`ENGINE_UNAVAILABLE: cannot install the packages in ${ROOT}: ${error.message}`);
  process.exitCode = 70;
}

function isNodeTooOld() {
  const [major, minor] = process.versions.node.split(".").map(Number);
  const [majorMin, minorMin] = NODE_VERSION_MIN.split(".").map(Number);
  return major < majorMin || (major === majorMin && minor < minorMin);
}

/** Returns why the packages must be installed, or undefined if they are current. */
function findProblem() {
  if (!exists("node_modules")) return "the packages are not installed yet";
  const installed = readPackages("node_modules/.package-lock.json");
  if (installed === undefined) {
    const isForeign = OTHER_MANAGERS.some((name) => exists(`node_modules/${name}`));
    return isForeign ? undefined : "the last installation did not finish";
  }
  // Without a readable lock file, as during a merge conflict, `npm ci` could not work either.
  for (const [folder, wanted] of Object.entries(readPackages("package-lock.json") ?? {})) {
    const problem = folder === "" ? undefined : comparePackage(folder, wanted, installed[folder]);
    if (problem !== undefined) return `${folder.split("node_modules/").at(-1)} ${problem}`;
  }
  return undefined;
}

function comparePackage(folder, wanted, actual) {
  if (actual === undefined || !exists(folder)) {
    // npm skips optional packages for other platforms, and those that fail to build.
    const isRequired = !wanted.optional && (needsDev || !(wanted.dev || wanted.devOptional));
    return isRequired ? "is not installed" : undefined;
  }
  // A link was made on purpose, with `npm link`.
  if (actual.link || actual.version === wanted.version) return undefined;
  return `is installed in version ${actual.version}, but the lock file has ${wanted.version}`;
}

/** Two commands may start at once, and the second `npm ci` would delete the work of the first. */
async function installExclusively() {
  for (let attempt = 0; !tryLock(); attempt++) {
    if (attempt === 0) print(`waiting for another installation (its process is in ${PID_FILE})`);
    await setTimeout(POLL_INTERVAL_MS);
  }
  try {
    const problem = findProblem();
    if (problem !== undefined) install(problem);
  } finally {
    fs.rmSync(PID_FILE, { force: true });
  }
}

function tryLock() {
  try {
    fs.writeFileSync(PID_FILE, String(process.pid), { flag: "wx" });
    return true;
  } catch (error) {
    if (error.code !== "EEXIST") {
      throw new Error(`the folder is not writable (${error.code}); run \`npm ci\` as its owner`);
    }
  }
  if (!isLockAbandoned()) return false;
  fs.rmSync(PID_FILE, { force: true });
  return tryLock();
}

function isLockAbandoned() {
  try {
    const pid = Number(fs.readFileSync(PID_FILE, "utf8"));
    // In a container, a later run often has the same process id.
    if (pid === process.pid) return true;
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return error.code === "ESRCH";
  }
}

function install(problem) {
  const modules = path.join(ROOT, "node_modules");
  if (fs.lstatSync(modules, { throwIfNoEntry: false })?.isSymbolicLink()) {
    throw new Error(
      `${problem}, but node_modules is a link, and \`npm ci\` would empty its target; ` +
        "remove the link, or update the target",
    );
  }
  print(`${problem}; running \`npm ci\`, which can take a minute`);
  // NODE_ENV=production would omit the test tools, and `npm start -s` would silence npm's errors.
  const args = ["ci", "--include=dev", "--loglevel=error", "--no-audit", "--no-fund"];
  const { error, status, signal } = spawnSync("npm", args, {
    cwd: ROOT,
    stdio: ["ignore", process.stderr.fd, process.stderr.fd],
    // On Windows npm is a batch file. Its `prepare` script then explains what to use instead.
    shell: process.platform === "win32",
  });
  if (error !== undefined) {
    throw new Error(
      `npm cannot start (${error.code}); install Node ${NODE_VERSION_MIN} or later with npm`,
    );
  }
  if (status !== 0) {
    throw new Error(
      `\`npm ci\` ended with ${signal ?? `exit code ${status}`}; ` +
        "fix the cause printed above (often the network or a proxy), and repeat the command",
    );
  }
  const remaining = findProblem();
  if (remaining !== undefined) {
    throw new Error(`${remaining} after \`npm ci\`; run \`npm ci --ignore-scripts=false\` there`);
  }
}

/** Returns the packages of a lock file by folder, or undefined if it is missing or damaged. */
function readPackages(file) {
  try {
    return JSON.parse(fs.readFileSync(path.join(ROOT, file), "utf8")).packages;
  } catch {
    return undefined;
  }
}

function exists(file) {
  return fs.existsSync(path.join(ROOT, file));
}

function print(message) {
  fs.writeSync(process.stderr.fd, `ringbench: ${message}\n`);
}
