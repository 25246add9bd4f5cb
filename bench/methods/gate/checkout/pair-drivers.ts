// Makes each version of a gate build its own copy of the folder in an engine such as `fjall@.`.

import fs from "node:fs";
import path from "node:path";
import { DRIVER_NAMES } from "../../../../engines/drivers/catalog.ts";
import { isVersionedDriver, normaliseEngineName } from "../../../../engines/registry.ts";
import { findOwnEngine } from "../../../drivers/own-engine.ts";
import { provideEngines } from "../../../drivers/provide.ts";
import { systemTimer } from "../../../measure/time/timer.ts";
import { GateError } from "../gate-error.ts";
import type { Side } from "../round.ts";
import { isInside } from "../versions.ts";
import { findEngineList } from "./new-engines.ts";
import type { VersionPair } from "./version-pair.ts";

/** A version ends with its item of a list or its YAML scalar. Comments and titles name none. */
const VERSIONED_DRIVER = new RegExp(
  `(?<![\\w./-])(${DRIVER_NAMES.join("|")})@(?<!(?:^|\\s)(?:#|"?title"?:).*)` +
    `(.+?)(?=\\s*$|[,"'\\]}]|\\s+#|[\\s.][A-Za-z]\\w*=)`,
  "gim",
);

function isFolderDriver(id: string, version: string): boolean {
  return /^[./]/.test(version) && isVersionedDriver(normaliseEngineName(id));
}

export function namesDriverFolder(text: string): boolean {
  return text.matchAll(VERSIONED_DRIVER).some(([id, , folder]) => isFolderDriver(id, folder!));
}

/**
 * Replaces each folder by its path relative to the version that it is in.
 *
 * @throws GateError GATE_VERSION for a folder that is in neither version
 */
export function redirectDriverFolders(pair: VersionPair, text: string): string {
  return text.replace(VERSIONED_DRIVER, (id, name: string, folder: string) => {
    if (!isFolderDriver(id, folder)) return id;
    const given = path.resolve(pair.paths.dirs.head, folder);
    // The build reports a folder that does not exist.
    if (!fs.existsSync(given)) return id;
    const relative = findRelativePath(pair, given);
    if (relative !== undefined) return `${name}@${relative}`;
    const problem = `both versions would measure ${given}, which is in neither of them`;
    const fix = `run the gate in the repository of that folder, with --engines ${name}@.`;
    throw new GateError("GATE_VERSION", `${problem}; ${fix}`);
  });
}

function findRelativePath({ paths }: VersionPair, dir: string): string | undefined {
  const real = fs.realpathSync(dir);
  const isInHead = paths.listOwnRoots("head").some((root) => isInside(root, real));
  const inHead = paths.findForeign("head", real)?.counterpart ?? (isInHead ? real : undefined);
  if (inHead === undefined) return undefined;
  const relative = path.relative(paths.dirs.head, inHead);
  return /^\.\.(?:\/|$)/.test(relative) ? relative : `./${relative}`.replace(/\/$/, "");
}

/**
 * In an engine's repository its plain name is likely a slip, since it means the pinned release.
 *
 * @throws GateError GATE_VERSION if the command measures nothing else
 */
export function checkOwnEngine({ paths: { dirs } }: VersionPair, args: readonly string[]): void {
  const read = (name: string) => {
    const file = path.join(dirs.head, name);
    return fs.existsSync(file) ? fs.readFileSync(file, "utf8") : "";
  };
  const name = findOwnEngine({ read })?.name;
  if (name === undefined || findEngineList(args) !== name || dirs.base === dirs.head) return;
  const problem = `both versions would measure ringbench's pinned release of ${name}`;
  throw new GateError("GATE_VERSION", `${problem}; for this repository, use --engines ${name}@.`);
}

/**
 * Builds the folders of both versions together, and so in the same way. The runs inherit their
 * states, and do not notice later changes.
 *
 * @param texts the arguments and the experiment files of each side
 */
export async function provideDriverFolders(
  pair: VersionPair,
  texts: Readonly<Record<Side, readonly string[]>>,
): Promise<void> {
  const engines = (["head", "base"] as const).flatMap((side) => {
    const matches = texts[side].flatMap((text) => [...text.matchAll(VERSIONED_DRIVER)]);
    return matches.flatMap(([id, name, folder]) => {
      if (!isFolderDriver(id, folder!)) return [];
      return `${name}@${path.resolve(pair.paths.dirs[side], folder!)}`;
    });
  });
  const { signal, warn } = pair.options;
  await provideEngines(engines, { signal, warn, timer: systemTimer });
}
