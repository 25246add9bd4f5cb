// Checks docs/settings.md against the cluster code: each table lists exactly the settings that the
// code accepts, with their defaults and ranges.

import fs from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { CLUSTER_SETTINGS } from "../../bench/spec/cluster-fields.ts";
import { getFlagName, SpecFields } from "../../bench/spec/fields.ts";
import {
  type ClientOptions,
  READ_MODE,
  resolveClientLimits,
} from "../../cluster/client/options.ts";
import type { ClusterError } from "../../cluster/errors.ts";
import { createKeyspace, type KeyspaceSettings } from "../../cluster/keyspace.ts";
import {
  type AutoscaleSettings,
  createAutoscale,
} from "../../cluster/ownership/autoscale-settings.ts";
import { LEVELS } from "../../cluster/replication/consistency.ts";

const ROOT = fileURLToPath(new URL("../..", import.meta.url));
const read = (...names: string[]): string => fs.readFileSync(path.join(ROOT, ...names), "utf8");
const page = read("docs/settings.md");

/** Returns the table rows of a section as cells, without backticks. */
function rowsOf(title: string): string[][] {
  const section = page.split(/^# /m).find((text) => text.startsWith(`${title}\n`));
  expect(section, title).toBeDefined();
  const lines = section!.split("\n").filter((line) => line.startsWith("| `"));
  return lines.map((line) => {
    const cells = line.split(" | ").map((cell) => cell.replaceAll("`", ""));
    return [cells[0]!.slice(2), ...cells.slice(1)];
  });
}

/** Returns the field names of an interface, parsed from its source file. */
function fieldsOf(file: string, name: string): string[] {
  const found = new RegExp(`interface ${name}\\b[^{]*\\{(.*?)\\n\\}`, "s").exec(read(file));
  expect(found, name).not.toBeNull();
  return [...found![1]!.matchAll(/^ {2}readonly (\w+)\??:/gm)].map(([, field]) => field!);
}

const KEYSPACE = rowsOf("Settings of a keyspace");
const CLIENT = rowsOf("Settings of a client");
const REQUEST = rowsOf("Settings of a request");
const NODE = rowsOf("Settings of a node");
const AUTOSCALE = rowsOf("Settings of an autoscaler");
const OPTIONS = "cluster/client/options.ts";

describe("each table lists the settings that the code declares", () => {
  const named = (prefix: string, names: readonly string[]) => names.map((it) => `${prefix}.${it}`);
  const ofMode = fieldsOf("cluster/wire/message.ts", "ReadMode");
  const ofLevel = fieldsOf("cluster/replication/consistency.ts", "Consistency");
  const ofRequest = ["RequestOptions", "ReadOptions", "WriteOptions"].flatMap((name) =>
    fieldsOf(OPTIONS, name),
  );
  const expanded = ofRequest.flatMap((name) => {
    if (name === "mode") return named(name, ofMode);
    return name === "consistency" ? named(name, ofLevel) : [name];
  });

  const ofHints = fieldsOf("cluster/replication/hint-store.ts", "HintLimits");
  const ofNode = fieldsOf("cluster/node-parts.ts", "NodeParts").flatMap((name) => {
    return name === "hints" ? named(name, ofHints) : [name];
  });

  test.each([
    ["keyspace", KEYSPACE, fieldsOf("cluster/keyspace.ts", "KeyspaceSettings")],
    ["client", CLIENT, fieldsOf(OPTIONS, "ClientOptions")],
    ["request", REQUEST, expanded],
    ["node", NODE, ofNode],
    [
      "autoscaler",
      AUTOSCALE,
      fieldsOf("cluster/ownership/autoscale-settings.ts", "AutoscaleSettings"),
    ],
  ])("%s", (_name, rows, fields) => {
    expect(fields.length).toBeGreaterThan(5);
    expect(rows.map(([name]) => name!).sort()).toEqual([...fields].sort());
  });

  test("flags of an in-process cluster", () => {
    const rows = rowsOf("Settings of a cluster in this process");
    const listed = rows.flatMap(([flags]) => flags!.split(", "));
    const { all } = new SpecFields("cluster", [], CLUSTER_SETTINGS);
    const flags = all.map((field) => `--${getFlagName(field)}`);
    expect(listed.sort()).toEqual(flags.sort());
  });
});

const number = (text: string): number => Number(text.replaceAll(",", ""));
const code = (act: () => unknown): string => {
  try {
    act();
    return "accepted";
  } catch (error) {
    return (error as ClusterError).code;
  }
};
const BASE = { name: "data", replicas: { dc1: 3 } } as const;
const keyspaceOf = (more: object): KeyspaceSettings => ({ ...BASE, ...more });

describe("the documented defaults and ranges match the code", () => {
  test("for a keyspace", () => {
    const keyspace: Record<string, unknown> = { ...createKeyspace(BASE) };
    for (const [name = "", unless = "", range = ""] of KEYSPACE) {
      if (unless.startsWith("none")) continue;
      const given = keyspace[name];
      expect(typeof given === "number" ? number(unless) : unless, name).toBe(given);
      const [least, most] = range.split(" to ").map(number);
      const values = typeof given === "number" ? [least, most] : range.split(", ");
      const wrong = typeof given === "number" ? [least! - 1, most! + 1, 1.5] : ["other"];
      for (const value of values)
        expect(code(() => createKeyspace(keyspaceOf({ [name]: value })))).toBe("accepted");
      for (const value of wrong) {
        const refused = code(() => createKeyspace(keyspaceOf({ [name]: value })));
        expect(refused, `${name} ${value}`).toBe("CLUSTER_SETTINGS");
      }
    }
    for (const replicas of [{ a: 17 }, { a: 9, b: 8 }, { a: 0 }, {}]) {
      expect(code(() => createKeyspace(keyspaceOf({ replicas })))).toBe("CLUSTER_SETTINGS");
    }
    expect(code(() => createKeyspace(keyspaceOf({ replicas: { a: 16, b: 0 } })))).toBe("accepted");
  });

  test("for a client", () => {
    const base = { ring: undefined as never, keyspaces: [] } satisfies ClientOptions;
    const limits = resolveClientLimits(base);
    const seen: string[] = [];
    for (const [name = "", unless = "", range = ""] of CLIENT) {
      if (!(name in limits)) continue;
      seen.push(name);
      expect(number(unless), name).toBe(limits[name as keyof typeof limits]);
      const [from, most] = range.replace("above ", "").split(" to ").map(number);
      const isOpen = range.startsWith("above ");
      const of = (value: number) => code(() => resolveClientLimits({ ...base, [name]: value }));
      expect(of(isOpen ? 0.001 : from!), name).toBe("accepted");
      expect(of(most!), name).toBe("accepted");
      expect(of(isOpen ? 0 : from! - 1), name).toBe("CLUSTER_SETTINGS");
      expect(of(most! + 1), name).toBe("CLUSTER_SETTINGS");
    }
    expect(seen.sort()).toEqual(Object.keys(limits).sort());
  });

  test("for an autoscaler", () => {
    const base = { min: 3, max: 6 };
    const all = createAutoscale(base);
    const of = (more: Partial<AutoscaleSettings>) =>
      code(() => createAutoscale({ ...base, ...more }));
    const known = (text: string): number => number(String(all[text as "min"] ?? text));
    for (const [name = "", unless = "", range = ""] of AUTOSCALE) {
      const given = all[name as keyof typeof all];
      if (!unless.startsWith("none")) expect(unless.replaceAll(",", ""), name).toBe(String(given));
      if (name === "isDryRun") continue;
      const [least, most] = range.split(" to ").map(known);
      // A bound may be another setting, so each setting is varied with the others fixed.
      expect(of({ [name]: least }), name).toBe("accepted");
      expect(of({ [name]: least! - 0.01 }), name).toBe("CLUSTER_SETTINGS");
      expect(of({ [name]: most! * 1.01 + 1 }), name).toBe("CLUSTER_SETTINGS");
    }
    expect(of({ min: 3.5 })).toBe("CLUSTER_SETTINGS");
    expect(of({ maximum: 7 } as object)).toBe("CLUSTER_SETTINGS");
  });

  test("for a request", () => {
    const row = (name: string): string[] => REQUEST.find(([it]) => it === name)!;
    for (const [name, value] of Object.entries(READ_MODE)) {
      expect(row(`mode.${name}`)[2]).toBe(String(value));
    }
    const levels = row("consistency.level")[3]!.replace(" (writes)", "");
    expect(levels.split(", ")).toEqual([...LEVELS]);
  });

  test("for a node", () => {
    const [, unless] = NODE.find(([name]) => name === "requestsMax")!;
    const limits = read("cluster/replication/request-table.ts");
    expect(limits).toContain(`const REQUESTS_MAX = ${number(unless!)};`);
  });
});
