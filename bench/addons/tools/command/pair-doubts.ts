// Finds the shared code that keeps a gate from passing.
//
// A probe (pair-probe.ts) may fail for any reason, so only its success proves something. So shared
// code stays in doubt, unless it is an installed tool, or a script that still works as a copy
// outside its version. A doubt does not stop the gate, because a regression is one in any case.

import fs from "node:fs";
import path from "node:path";
import { quoteShellArg } from "../../../../reports/format.ts";
import { isIgnored } from "../../../methods/gate/checkout/git.ts";
import {
  replaceTokens,
  splitPlainText,
  splitShellText,
} from "../../../methods/gate/checkout/path-search.ts";
import type { FoundPath } from "../../../methods/gate/checkout/version-paths.ts";
import { copyScript, isCode, listPrograms, readScript } from "./pair-files.ts";
import { type Probe, searchStep, tryCommand } from "./pair-probe.ts";

/** Returns the borrowed paths through which a side may measure another version. */
export async function listDoubts(probe: Probe): Promise<string[]> {
  const { pair, side } = probe;
  const shared = [...pair.borrowed[side]].filter((file) => {
    if (!fs.existsSync(file)) return false;
    if (pair.fixed.get(file) === "overwritten") return isCode(file);
    return !isInstalled(file) && (pair.fixed.has(file) || hasCode(file));
  });
  // An ignored script may be a bundle of the measured code.
  const scripts = shared.filter(
    (file) => !pair.fixed.has(file) && readScript(file) !== undefined && !isIgnored(file),
  );
  const cleared = scripts.length > 0 && (await runCopies(probe, scripts)) ? scripts : [];
  return shared.filter((file) => !cleared.includes(file));
}

/**
 * Returns the folders of another version that Python imports, as it does after `pip install -e`.
 * A .pth file or a finder beside it names them (PEP 660, "What to put in the wheel").
 */
export function listEditableInstalls(probe: Probe): string[] {
  const { pair, side, prepared } = probe;
  const { command, versions } = prepared;
  const env = { ...process.env, ...versions[side].env };
  const searchPath = /\bPYTHONPATH=(\S+)/.exec(command)?.[1] ?? env.PYTHONPATH ?? "";
  const preferred = searchStep(probe, searchPath).map(({ file }) => file);
  const named = searchStep(probe, command).map(({ file }) => file);
  return [...named, ...listPrograms(command.replace(/\S*\/\S*/g, ""), versions[side].env)]
    .filter((file) => /^py(?:thon|test)[\d.]*$/.test(path.basename(file)))
    .flatMap((file) => {
      const cwd = path.resolve(file, "../..");
      const names = fs.globSync("lib/python*/site-packages/{*.pth,__editable__*.py}", { cwd });
      return names.flatMap((name) => pair.searchText(side, readScript(path.join(cwd, name)) ?? ""));
    })
    .flatMap(({ foreign }) => {
      if (!foreign?.hasCounterpart) return [];
      const { source, counterpart } = foreign;
      // A finder names a package, and a .pth file the folder that contains it.
      const isPackage = fs.existsSync(path.join(counterpart, "__init__.py"));
      if (preferred.includes(isPackage ? path.dirname(counterpart) : counterpart)) return [];
      pair.options.warn(`Python may import ${source} in ${side}; set PYTHONPATH to its own folder`);
      return source;
    });
}

/** Whether a path is in node_modules, or in a virtual environment of Python (PEP 405). */
function isInstalled(file: string): boolean {
  const isInVenv = (dir: string): boolean =>
    fs.existsSync(path.join(dir, "pyvenv.cfg")) || (dir !== "/" && isInVenv(path.dirname(dir)));
  return fs.realpathSync(file).split(path.sep).includes("node_modules") || isInVenv(file);
}

/** A folder counts if a program could load code from it, which shell scripts alone are not. */
function hasCode(file: string): boolean {
  if (!fs.statSync(file).isDirectory()) return isCode(file);
  const names = fs.globSync("**", { cwd: file });
  return names.some((name) => !name.endsWith(".sh") && isCode(path.join(file, name)));
}

/** Returns whether the command works in its version with copies in place of the scripts. */
async function runCopies(probe: Probe, scripts: readonly string[]): Promise<boolean> {
  const { pair, side, prepared, dir } = probe;
  // A copy keeps its whole path, since a script may clean the folders above it.
  const toCopy = (file: string) => path.join(`${dir}-copies`, file);
  for (const file of scripts) copyScript(file, toCopy(file));
  const listReplacements = (found: readonly FoundPath[], quote = (text: string) => text) =>
    found.flatMap(({ foreign, ...span }) =>
      foreign && scripts.includes(foreign.source)
        ? { ...span, text: quote(toCopy(foreign.source)) }
        : [],
    );
  const own = prepared.versions[side];
  const env = Object.fromEntries(
    Object.entries({ ...process.env, ...own.env }).map(([name, text = ""]) => {
      const found = text.includes("/") ? pair.searchText(side, text) : [];
      return [name, replaceTokens(text, splitPlainText(text), listReplacements(found))];
    }),
  );
  env.PATH = [...scripts.map((file) => path.dirname(toCopy(file))), env.PATH].join(path.delimiter);
  const replacements = listReplacements(searchStep(probe, prepared.command), quoteShellArg);
  const command = replaceTokens(prepared.command, splitShellText(prepared.command), replacements);
  return tryCommand(probe, command, env);
}
