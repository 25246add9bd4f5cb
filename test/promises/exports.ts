// The public API that programs depend on: the names that the package exports, and the members of
// its classes.

import fs from "node:fs";
import * as store from "../../bench/addons/databases/public.ts";
import * as bench from "../../bench/public.ts";
import * as cluster from "../../bench/stores/cluster-public.ts";
import * as conformance from "../../engines/conformance/suite.ts";
import * as level from "../../engines/level/level.ts";
import * as lsm from "../../engines/lsm/policy.ts";
import * as main from "../../engines/public.ts";
import * as random from "../../workloads/random.ts";
import * as workload from "../../workloads/steps/public.ts";
import { parseSourceFiles } from "../tidy/parse-source-files.ts";

/** The modules in the `exports` of package.json. */
const MODULES: Readonly<Record<string, object>> = {
  ".": main,
  "./bench": bench,
  "./cluster": cluster,
  "./conformance": conformance,
  "./level": level,
  "./lsm": lsm,
  "./store": store,
  "./random": random,
  "./workload": workload,
};

export interface Exports {
  readonly values: readonly string[];
  readonly types: readonly string[];
  /** Class members, as `Name.method` and `Name.static.method`. */
  readonly members: readonly string[];
}

/** Returns the exports of each entry point, keyed by its name in package.json. */
export async function readExportSurface(): Promise<Record<string, Exports>> {
  const { exports } = JSON.parse(fs.readFileSync("package.json", "utf8")) as {
    exports: Record<string, string | { default: string }>;
  };
  const surface: Record<string, Exports> = {};
  for (const [entry, target] of Object.entries(exports)) {
    if (typeof target === "string") continue;
    const source = target.default.replace("./dist/", "").replace(/\.js$/, ".ts");
    const [moduleInfo] = parseSourceFiles(new Map([[source, fs.readFileSync(source, "utf8")]]));
    const module = MODULES[entry];
    if (module === undefined)
      throw new Error(`unknown entry point ${entry} in package.json; add it to MODULES`);
    // An export that does not exist at run time is a type.
    const values = Object.keys(module).sort();
    const names = moduleInfo!.exports.map(({ name }) => name).sort();
    const types = names.filter((name) => !values.includes(name));
    surface[entry] = {
      values,
      types,
      members: Object.entries(module).flatMap(listClassMembers).sort(),
    };
  }
  return surface;
}

/**
 * Lists a class's methods, getters and setters, except for base-class hooks (names that begin with
 * `_`).
 */
function listClassMembers([name, value]: [string, unknown]): string[] {
  if (typeof value !== "function" || !/^class\b/.test(`${value}`)) return [];
  const own = Object.getOwnPropertyNames(value.prototype).filter((member) => {
    return member !== "constructor" && !member.startsWith("_");
  });
  const builtIn = ["length", "name", "prototype"];
  const statics = Object.getOwnPropertyNames(value).filter((member) => !builtIn.includes(member));
  return [
    ...own.map((member) => `${name}.${member}`),
    ...statics.map((member) => `${name}.static.${member}`),
  ];
}
