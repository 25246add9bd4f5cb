// What programs hold on to: the names that the package exports, and the members of its classes.

import fs from "node:fs";
import * as bench from "../../bench/public.ts";
import * as cluster from "../../bench/stores/cluster-public.ts";
import * as store from "../../bench/stores/served/public.ts";
import * as conformance from "../../engines/conformance/suite.ts";
import * as level from "../../engines/level/level.ts";
import * as lsm from "../../engines/lsm/policy.ts";
import * as main from "../../engines/public.ts";
import * as random from "../../workloads/random.ts";
import { readFacts } from "../tidy/read-facts.ts";

/** The modules of package.json. */
const MODULES: Readonly<Record<string, object>> = {
  ".": main,
  "./bench": bench,
  "./cluster": cluster,
  "./conformance": conformance,
  "./level": level,
  "./lsm": lsm,
  "./store": store,
  "./random": random,
};

export interface Exports {
  readonly values: readonly string[];
  readonly types: readonly string[];
  /** Of classes: `Name.method`, and `Name.static.method`. */
  readonly members: readonly string[];
}

/** By the name of the entry in package.json. */
export async function exportSurface(): Promise<Record<string, Exports>> {
  const { exports } = JSON.parse(fs.readFileSync("package.json", "utf8")) as {
    exports: Record<string, string | { default: string }>;
  };
  const surface: Record<string, Exports> = {};
  for (const [entry, target] of Object.entries(exports)) {
    if (typeof target === "string") continue;
    const source = target.default.replace("./dist/", "").replace(/\.js$/, ".ts");
    const [facts] = readFacts(new Map([[source, fs.readFileSync(source, "utf8")]]));
    const module = MODULES[entry];
    if (module === undefined) throw new Error(`${entry} of package.json: add it to MODULES`);
    // What is not there when the module runs is a type.
    const values = Object.keys(module).sort();
    const names = facts!.exports.map(({ name }) => name).sort();
    const types = names.filter((name) => !values.includes(name));
    surface[entry] = { values, types, members: Object.entries(module).flatMap(membersOf).sort() };
  }
  return surface;
}

/** Functions, getters and setters, but for hooks of a base class, which begin with `_`. */
function membersOf([name, value]: [string, unknown]): string[] {
  if (typeof value !== "function" || !/^class\b/.test(`${value}`)) return [];
  const own = Object.getOwnPropertyNames(value.prototype).filter((one) => {
    return one !== "constructor" && !one.startsWith("_");
  });
  const builtIn = ["length", "name", "prototype"];
  const statics = Object.getOwnPropertyNames(value).filter((one) => !builtIn.includes(one));
  return [...own.map((one) => `${name}.${one}`), ...statics.map((one) => `${name}.static.${one}`)];
}
