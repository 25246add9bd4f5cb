// Checks out the submodules of a worktree, which `git worktree add` leaves empty.
//
//  1. A submodule that the user has left empty stays empty, so that both versions are alike.
//  2. It is cloned from the user's own copy if that has the commit, and otherwise from its URL.
//  3. The same applies to the submodules inside it.
//
// Git keeps these clones in the worktree's own folder under .git/worktrees, and removes them with
// it. `git submodule init` would write to the configuration that all worktrees share, so its two
// settings are passed on the command line instead (gitsubmodules(7), "Active submodules").

import fs from "node:fs";
import path from "node:path";
import { formatLastLines, runChild } from "../child.ts";
import { GateError } from "../gate-error.ts";
import { git, listIndexEntries, tryGit } from "./git.ts";

interface SubmoduleContext {
  readonly side: string;
  readonly signal: AbortSignal;
  readonly onStep: (text: string) => void;
}

/** The user's own copy of the repository, of which a checkout is another version. */
interface Original {
  /** The user's checkout. It may be missing, if the user's commit has no such submodule. */
  readonly dir: string;
  /** The folders whose `modules` folder has the repositories of submodules, by name. */
  readonly gitDirs: readonly string[];
}

/** @throws GateError GATE_VERSION if the commit of a submodule cannot be obtained */
export async function checkOutSubmodules(worktree: string, context: SubmoduleContext) {
  if (!hasSubmodules(worktree)) return;
  const gitDirs = ["--git-dir", "--git-common-dir"].map((flag) =>
    path.resolve(git("rev-parse", flag)),
  );
  // A bare repository has no checkout.
  const dir = tryGit("rev-parse", "--show-toplevel") || gitDirs[0]!;
  await checkOutAll(worktree, { dir, gitDirs }, context);
}

async function checkOutAll(dir: string, parent: Original, context: SubmoduleContext) {
  for (const { file, name, commit } of listSubmodules(dir)) {
    const target = path.join(dir, file);
    const original = {
      dir: path.join(parent.dir, file),
      gitDirs: parent.gitDirs.map((gitDir) => path.join(gitDir, "modules", name)),
    };
    if (isEmptyFolder(original.dir)) {
      context.onStep(`${context.side}: the submodule ${file} stays empty, as in your checkout`);
      continue;
    }
    // A post-checkout hook may have done the work.
    if (isEmptyFolder(target))
      await checkOutOne({ dir, file, name, commit, original, originalParent: parent.dir }, context);
    if (context.signal.aborted) return;
    await checkOutAll(target, original, context);
  }
}

function hasSubmodules(dir: string): boolean {
  return fs.existsSync(path.join(dir, ".gitmodules"));
}

/** Lists the submodules that both the commit and .gitmodules have. */
function listSubmodules(dir: string): Pick<Submodule, "file" | "name" | "commit">[] {
  if (!hasSubmodules(dir)) return [];
  const query = ["--file", ".gitmodules", "-z", "--get-regexp", "^submodule\\..*\\.path$"];
  const settings = tryGit("-C", dir, "config", ...query) ?? "";
  const entries = [...settings.matchAll(/submodule\.([^\n]*)\.path\n([^\0]*)/g)];
  const names = new Map(entries.map(([, name, file]) => [file, name]));
  return listIndexEntries(dir, "submodule").flatMap(({ file, id }) => {
    const name = names.get(file);
    return name === undefined ? [] : { file, name, commit: id };
  });
}

function isEmptyFolder(dir: string): boolean {
  const isFolder = fs.statSync(dir, { throwIfNoEntry: false })?.isDirectory() === true;
  return isFolder && fs.readdirSync(dir).length === 0;
}

interface Submodule {
  /** The checkout that contains the submodule, at the relative path `file`. */
  readonly dir: string;
  readonly file: string;
  readonly name: string;
  readonly commit: string;
  readonly original: Original;
  /** The counterpart of `dir` in the user's checkout. */
  readonly originalParent: string;
}

async function checkOutOne(submodule: Submodule, { side, signal, onStep }: SubmoduleContext) {
  const { dir, file, name, commit, original } = submodule;
  const isCheckedOut = fs.existsSync(path.join(original.dir, ".git"));
  const copies = [...(isCheckedOut ? [original.dir] : []), ...original.gitDirs];
  // The repository of a removed submodule still names its folder, without which git cannot start.
  const ask = (copy: string, ...args: string[]) => tryGit("-C", copy, "--work-tree=.", ...args);
  const source = copies.find((copy) => ask(copy, "cat-file", "-e", commit) !== undefined);
  if (source === undefined) onStep(`${side}: fetching the submodule ${file}`);
  // Git distrusts local paths in .gitmodules. It still does: this path is the user's own clone.
  const urlSettings = source
    ? [`submodule.${name}.url=${source}`, "protocol.file.allow=always"]
    : anchorRelativeUrl(submodule);
  const settings = [`submodule.${name}.active=true`, ...urlSettings].flatMap((text) => [
    "-c",
    text,
  ]);
  const args = [
    ...settings,
    "--literal-pathspecs",
    "submodule",
    "update",
    "--checkout",
    "--",
    file,
  ];
  const result = await runChild("git", args, { cwd: dir, signal });
  if (signal.aborted) return;
  if (result.code !== 0) {
    throw new GateError(
      "GATE_VERSION",
      `cannot check out the submodule ${file} of ${side} (${formatLastLines(result)}); fetch ` +
        `its commit ${commit} in ${original.dir}, or pass a complete checkout as --${side}`,
    );
  }
  // The relative URLs of nested submodules start from this one (git-submodule(1), "add").
  const url = source && ask(source, "config", "remote.origin.url");
  if (url) git("-C", path.join(dir, file), "config", "remote.origin.url", url);
}

/** Without a remote, git would start a relative URL at the worktree, which is elsewhere. */
function anchorRelativeUrl({ dir, name, originalParent }: Submodule): string[] {
  const key = `submodule.${name}.url`;
  if (git("-C", dir, "remote") !== "" || tryGit("-C", dir, "config", key)) return [];
  const url = tryGit("-C", dir, "config", "--file", ".gitmodules", key) ?? "";
  return /^\.\.?\//.test(url) ? [`${key}=${path.resolve(originalParent, url)}`] : [];
}
