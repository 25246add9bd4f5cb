// Builds a driver in Rust, with the crates that it locks or with another version of its engine.

import fs from "node:fs";
import path from "node:path";
import { isFile, readTextOrEmpty } from "../system/files.ts";
import { listEmbeddedFiles, listMatchingFiles, listTrackedFiles } from "./checkout.ts";
import { type EngineSource, FOLDER_ORIGIN, FROM_SOURCE, type Recipe } from "./recipe.ts";
import { RUST_TOOLCHAIN } from "./tools.ts";
import type { Workspace } from "./workspace.ts";

/** The crates that each engine releases together with its own. */
export const COMPANION_CRATES = { fjall: ["lsm-tree"], redb: [] } as const;

type RustDriver = keyof typeof COMPANION_CRATES;

const MANIFEST = "rust/Cargo.toml";

/** The part of a package that we read from `cargo metadata --format-version=1`. */
interface Package {
  readonly name: string;
  readonly version: string;
  readonly manifest_path: string;
  readonly dependencies: readonly { name: string; req: string; path?: string; source?: string }[];
}

export function createRustRecipe(name: RustDriver, source?: EngineSource): Recipe {
  const build = async (workspace: Workspace) => {
    if (source === undefined) return compile(workspace, name, []);
    const { version } = await selectVersion(workspace, name, source);
    const description = `rust/${name}/src/description.json`;
    workspace.edit(description, /(?<="version": ").*(?=")/, version);
    if (name === "redb")
      return compile(workspace, name, version.startsWith("4.") ? ["redb-4"] : []);
    await compile(workspace, name, []).catch(async (error) => {
      workspace.report(
        "trying again without fjall's hidden API, and so without its compaction debt",
      );
      workspace.edit(description, /"compact": true/, '"compact": false');
      workspace.edit(description, /,\s*"exportExtension": "rs"/, "");
      // If this fails too, the hidden API was not the cause.
      await compile(workspace, name, ["public-api"]).catch(() => Promise.reject(error));
    });
  };
  const isForThisProcessor = () =>
    (process.env.CARGO_ENCODED_RUSTFLAGS ?? process.env.RUSTFLAGS)?.includes("native") ?? true;
  // rustc links with `cc`.
  const tools = ["cargo", "cc"] as const;
  const origin = describeOrigin(name, source);
  return {
    origin,
    method: FROM_SOURCE,
    tools,
    toolchain: RUST_TOOLCHAIN,
    isForThisProcessor,
    build,
  };
}

function describeOrigin(name: RustDriver, source: EngineSource | undefined): string {
  if (source === undefined) return "the crates in Cargo.lock";
  return "dir" in source ? FOLDER_ORIGIN : `the crate ${name} ${source.release}`;
}

function runCargo(workspace: Workspace, command: string, ...args: string[]): Promise<string> {
  return workspace.run(["cargo", command, ...args, "--manifest-path", MANIFEST]);
}

async function compile(workspace: Workspace, name: RustDriver, features: readonly string[]) {
  const flags = ["--release", "--locked", "--target-dir", workspace.cargoDir];
  const selected = ["--package", `${name}-driver`, ...features.map((each) => `--features=${each}`)];
  // The rivals have this flag too (bench/addons/rivals/programs/rust/.cargo/config.toml).
  // The user's RUSTFLAGS replace this.
  const processor = ["--config", 'build.rustflags=["-Ctarget-cpu=native"]'];
  await runCargo(workspace, "build", ...flags, ...processor, ...selected);
  const file = `lib${name}_driver.${process.platform === "darwin" ? "dylib" : "so"}`;
  const library = fs.readFileSync(path.join(workspace.cargoDir, "release", file));
  workspace.write(workspace.output, library);
}

function setDependency(workspace: Workspace, crate: string, value: string): void {
  workspace.edit(MANIFEST, new RegExp(`(?<=^${crate} = ).*`, "m"), value);
}

/** With `--precise`, Cargo also accepts a yanked release (cargo-update(1)). */
async function lockRelease(workspace: Workspace, crate: string, release: string): Promise<void> {
  await runCargo(workspace, "update", "--package", crate, "--precise", release).catch((cause) => {
    if (!cause.details?.includes("is yanked")) throw cause;
    const problem = `${crate} ${release} needs crates that its authors have yanked`;
    throw new Error(`${problem}; use a later release`, { cause });
  });
}

/** Updates the lock file, in which all other crates stay as they are for the pinned release. */
async function selectVersion(workspace: Workspace, name: RustDriver, source: EngineSource) {
  const formatPath = (dir: string) => `{ path = ${JSON.stringify(dir)} }`;
  setDependency(workspace, name, "dir" in source ? formatPath(source.dir) : '"*"');
  if ("release" in source) await lockRelease(workspace, name, source.release);
  const listPackages = async (): Promise<Package[]> =>
    JSON.parse(await runCargo(workspace, "metadata", "--format-version=1")).packages;
  const packages = await listPackages();
  const engine = packages.find((each) => each.name === name)!;
  const lock = readOwnLock(path.dirname(engine.manifest_path));
  for (const crate of COMPANION_CRATES[name]) {
    const {
      req,
      path: dir,
      source: from,
    } = engine.dependencies.find((d) => d.name === crate) ?? {};
    if (req === undefined || from?.startsWith("git+")) continue;
    setDependency(workspace, crate, dir === undefined ? JSON.stringify(req) : formatPath(dir));
    await listPackages();
    // The newest release that fits would hide the changes of this crate from a comparison.
    const locked = new RegExp(`^name = "${crate}"\\nversion = "(.*)"`, "m").exec(lock)?.[1];
    const release = locked ?? /\d+\.\d+\.\d+[^\s,]*/.exec(req)?.[0];
    if (dir === undefined && release !== undefined) await lockRelease(workspace, crate, release);
  }
  if ("dir" in source) await forgetLocalBuilds(workspace, packages);
  return engine;
}

/** An untracked lock file of a checkout is left out, since the base of a gate would lack it. */
function readOwnLock(dir: string): string {
  const file = path.join(dir, "Cargo.lock");
  const tracked = listTrackedFiles(dir);
  const isOwn = isFile(file) && (tracked.length === 0 || tracked.includes(file));
  return isOwn ? fs.readFileSync(file, "utf8") : "";
}

/** Cargo compares the times of files, and so would miss one that was restored from a backup. */
async function forgetLocalBuilds(workspace: Workspace, packages: readonly Package[]) {
  const names = packages.flatMap(({ name, dependencies }) => {
    const isOurs = /^ringbench-|-driver$/.test(name);
    return isOurs ? [] : dependencies.flatMap((each) => (each.path === undefined ? [] : each.name));
  });
  const local = packages.filter(({ name }) => name in COMPANION_CRATES || names.includes(name));
  const flags = local.flatMap(({ name, version }) => ["--package", `${name}@${version}`]);
  await runCargo(workspace, "clean", "--release", "--target-dir", workspace.cargoDir, ...flags);
}

/** Returns the name in the table `[package]` of a Cargo.toml. */
export function readCrateName(manifest: string): string | undefined {
  return /^\[package\]\s*$(?:\n(?!\[).*)*?\nname\s*=\s*["']([^"']+)/m.exec(
    manifest.replaceAll("\r", ""),
  )?.[1];
}

function readManifest(dir: string): string {
  return readTextOrEmpty(path.join(dir, "Cargo.toml")).replace(/^\s*#.*/gm, "");
}

/** Throws why the folder cannot be built. */
export function listRustInputs(name: RustDriver, dir: string): string[] {
  const crate = readCrateName(readManifest(dir));
  if (crate !== name) {
    const found = crate === undefined ? "it has no package" : `it is the package ${crate}`;
    throw new Error(`${found}; name the folder with the Cargo.toml of ${name}`);
  }
  const roots = new Set([dir]);
  // The loop also visits the folders that it adds.
  for (const root of roots) {
    const manifest = readManifest(root);
    const config = readTextOrEmpty(path.join(root, ".cargo", "config.toml"));
    if (/^\[(?:patch|replace)\b/m.test(`${manifest}\n${config}`)) {
      const problem = `${root} patches a crate, which Cargo ignores in a dependency`;
      throw new Error(`${problem}; depend on the patched crate by its path instead`);
    }
    for (const [, relative] of manifest.matchAll(/\bpath\s*=\s*["']([^"']+)/g)) {
      const other = path.resolve(root, relative!);
      if (isFile(path.join(other, "Cargo.toml"))) roots.add(fs.realpathSync(other));
    }
    if (/\bworkspace\s*=\s*true/.test(manifest)) roots.add(findWorkspaceRoot(root));
  }
  // Tracked files of other kinds may be read by a build script.
  return [...roots].flatMap((root) => {
    const lock = readOwnLock(root) === "" ? [] : [path.join(root, "Cargo.lock")];
    const sources = listMatchingFiles(root, /\.rs$|^Cargo\.toml$/);
    const included = listEmbeddedFiles(sources, /\binclude(?:_str|_bytes)?!\(\s*("[^"]+")/g);
    return [...sources, ...included, ...listTrackedFiles(root), ...lock];
  });
}

function findWorkspaceRoot(member: string): string {
  for (let dir = member; dir !== path.dirname(dir); dir = path.dirname(dir)) {
    if (/^\[workspace\b/m.test(readManifest(dir))) return dir;
  }
  return member;
}
