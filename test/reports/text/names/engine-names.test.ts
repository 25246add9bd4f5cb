import { expect, test } from "vitest";
import type { Store } from "../../../../reports/model/row/store.ts";
import { nameEngines } from "../../../../reports/text/names/engine-names.ts";

/** An abbreviated name ends in an asterisk. */
function listNames(stores: Readonly<Record<string, Store>>): string[] {
  const names = nameEngines(new Map(Object.entries(stores)));
  return [...names.values()].map(({ name, isAbbreviated }) => name + (isAbbreviated ? "*" : ""));
}

const LONG = "x".repeat(40);
const withOptions = (options: string): Store => ({ engine: "lsm", settings: { options } });

test("a label is the whole name, and an engine from a file has the one that it declares", () => {
  const tuned = { ...withOptions(LONG), label: "tuned" };
  expect(listNames({ tuned, lsm: { engine: "lsm" }, "./my.ts": { engine: "mine" } })).toEqual([
    ...["tuned", "lsm", "mine"],
  ]);
});

test.each([
  ["a/b.ini", "lsm options=a/b.ini"],
  [`/${LONG}/b.ini`, "lsm options=…/b.ini*"],
  [`a=1;b=${LONG}`, "lsm (custom)*"],
])("the setting %s gives the name %s", (options, name) => {
  expect(listNames({ key: withOptions(options) })).toEqual([name]);
});

test("twins stay distinct: by numbers if they are abbreviated, or else by their keys", () => {
  const [a, b] = ["a", "b"].map((folder) => withOptions(`/${LONG}/${folder}/my.ini`));
  expect(listNames({ a: a!, b: b! })).toEqual(["lsm …/my.ini #1*", "lsm …/my.ini #2*"]);
  const mine = { engine: "mine" };
  expect(listNames({ "./a.ts": mine, "./b.ts": mine })).toEqual(["./a.ts", "./b.ts"]);
  expect(listNames({ [`/${LONG}/a.ts`]: mine, "./b.ts": mine })).toEqual(["mine #1*", "mine #2*"]);
});

test("a value stands without its setting only if it explains itself", () => {
  const listVariants = (...values: string[]) => {
    return listNames(Object.fromEntries(values.map((value) => [value, withOptions(value)])));
  };
  expect(listVariants("tiered", "leveled")).toEqual(["lsm tiered", "lsm leveled"]);
  expect(listVariants("true", "false")).toEqual(["lsm options=true", "lsm options=false"]);
  expect(listVariants("1", "2")).toEqual(["lsm options=1", "lsm options=2"]);
});

test("engines have the same numbers in whichever order they are listed", () => {
  const stores = ["a", "b"].map((each) => {
    return [each, { engine: "lsm", settings: { options: each.repeat(50) } }] as const;
  });
  const names = nameEngines(new Map(stores));
  expect(names.get("a")!.name).toBe("lsm (custom) #1");
  expect(nameEngines(new Map(stores.toReversed())).get("a")).toEqual(names.get("a"));
});
