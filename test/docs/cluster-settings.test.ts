// Checks docs/reference/settings.md against the cluster code: each table lists exactly the settings
// that the code accepts, with their defaults and ranges.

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
const page = read("docs/reference/settings.md");

/** Returns the table rows of a section as cells, without backticks. */
function readTableRows(title: string): string[][] {
  const section = page.split(/^## /m).find((text) => text.startsWith(`${title}\n`));
  expect(section, title).toBeDefined();
  const lines = section!.split("\n").filter((line) => line.startsWith("| `"));
  return lines.map((line) => {
    const cells = line.split(" | ").map((cell) => cell.replaceAll("`", ""));
    return [cells[0]!.slice(2), ...cells.slice(1)];
  });
}

/** Returns the field names of an interface, parsed from its source file. */
function readInterfaceFields(file: string, name: string): string[] {
  const found = new RegExp(`interface ${name}\\b[^{]*\\{(.*?)\\n\\}`, "s").exec(read(file));
  expect(found, name).not.toBeNull();
  return [...found![1]!.matchAll(/^ {2}readonly (\w+)\??:/gm)].map(([, field]) => field!);
}

const KEYSPACE = readTableRows("Settings of a keyspace");
const CLIENT = readTableRows("Settings of a client");
const REQUEST = readTableRows("Settings of a request");
const NODE = readTableRows("Settings of a node");
const AUTOSCALE = readTableRows("Settings of an autoscaler");
const OPTIONS = "cluster/client/options.ts";

describe("each table lists the settings that the code declares", () => {
  const addPrefix = (prefix: string, names: readonly string[]) =>
    names.map((item) => `${prefix}.${item}`);
  const modeFields = readInterfaceFields("cluster/wire/message.ts", "ReadMode");
  const consistencyFields = readInterfaceFields(
    "cluster/replication/consistency.ts",
    "Consistency",
  );
  const requestFields = ["RequestOptions", "ReadOptions", "WriteOptions"].flatMap((name) =>
    readInterfaceFields(OPTIONS, name),
  );
  const expanded = requestFields.flatMap((name) => {
    if (name === "mode") return addPrefix(name, modeFields);
    return name === "consistency" ? addPrefix(name, consistencyFields) : [name];
  });

  const hintFields = readInterfaceFields("cluster/replication/hint-store.ts", "HintLimits");
  const nodeFields = readInterfaceFields("cluster/node-parts.ts", "NodeParts").flatMap((name) => {
    return name === "hints" ? addPrefix(name, hintFields) : [name];
  });

  test.each([
    ["keyspace", KEYSPACE, readInterfaceFields("cluster/keyspace.ts", "KeyspaceSettings")],
    ["client", CLIENT, readInterfaceFields(OPTIONS, "ClientOptions")],
    ["request", REQUEST, expanded],
    ["node", NODE, nodeFields],
    [
      "autoscaler",
      AUTOSCALE,
      readInterfaceFields("cluster/ownership/autoscale-settings.ts", "AutoscaleSettings"),
    ],
  ])("%s", (_name, rows, fields) => {
    expect(fields.length).toBeGreaterThan(5);
    expect(rows.map(([name]) => name!).sort()).toEqual([...fields].sort());
  });

  test("flags of an in-process cluster", () => {
    const rows = readTableRows("Settings of a cluster in this process");
    const listed = rows.flatMap(([flags]) => flags!.split(", "));
    const { all } = new SpecFields("cluster", [], CLUSTER_SETTINGS);
    const flags = all.map((field) => `--${getFlagName(field)}`);
    expect(listed.sort()).toEqual(flags.sort());
  });
});

const parseNumber = (text: string): number => Number(text.replaceAll(",", ""));
const getErrorCode = (act: () => unknown): string => {
  try {
    act();
    return "accepted";
  } catch (error) {
    return (error as ClusterError).code;
  }
};
const BASE = { name: "data", replicas: { dc1: 3 } } as const;
const makeKeyspaceSettings = (overrides: object): KeyspaceSettings => ({ ...BASE, ...overrides });

describe("the documented defaults and ranges match the code", () => {
  test("for a keyspace", () => {
    const keyspace: Record<string, unknown> = { ...createKeyspace(BASE) };
    for (const [name = "", defaultText = "", range = ""] of KEYSPACE) {
      if (defaultText.startsWith("none")) continue;
      const actualDefault = keyspace[name];
      expect(typeof actualDefault === "number" ? parseNumber(defaultText) : defaultText, name).toBe(
        actualDefault,
      );
      const [min, max] = range.split(" to ").map(parseNumber);
      const values = typeof actualDefault === "number" ? [min, max] : range.split(", ");
      const wrong = typeof actualDefault === "number" ? [min! - 1, max! + 1, 1.5] : ["other"];
      for (const value of values)
        expect(getErrorCode(() => createKeyspace(makeKeyspaceSettings({ [name]: value })))).toBe(
          "accepted",
        );
      for (const value of wrong) {
        const errorCode = getErrorCode(() =>
          createKeyspace(makeKeyspaceSettings({ [name]: value })),
        );
        expect(errorCode, `${name} ${value}`).toBe("CLUSTER_SETTINGS");
      }
    }
    for (const replicas of [{ a: 17 }, { a: 9, b: 8 }, { a: 0 }, {}]) {
      expect(getErrorCode(() => createKeyspace(makeKeyspaceSettings({ replicas })))).toBe(
        "CLUSTER_SETTINGS",
      );
    }
    expect(
      getErrorCode(() => createKeyspace(makeKeyspaceSettings({ replicas: { a: 16, b: 0 } }))),
    ).toBe("accepted");
  });

  test("for a client", () => {
    const base = { ring: undefined as never, keyspaces: [] } satisfies ClientOptions;
    const limits = resolveClientLimits(base);
    const seen: string[] = [];
    for (const [name = "", defaultText = "", range = ""] of CLIENT) {
      if (!(name in limits)) continue;
      seen.push(name);
      expect(parseNumber(defaultText), name).toBe(limits[name as keyof typeof limits]);
      const [from, max] = range.replace("above ", "").split(" to ").map(parseNumber);
      const excludesMin = range.startsWith("above ");
      const tryWith = (value: number) =>
        getErrorCode(() => resolveClientLimits({ ...base, [name]: value }));
      expect(tryWith(excludesMin ? 0.001 : from!), name).toBe("accepted");
      expect(tryWith(max!), name).toBe("accepted");
      expect(tryWith(excludesMin ? 0 : from! - 1), name).toBe("CLUSTER_SETTINGS");
      expect(tryWith(max! + 1), name).toBe("CLUSTER_SETTINGS");
    }
    expect(seen.sort()).toEqual(Object.keys(limits).sort());
  });

  test("for an autoscaler", () => {
    const base = { min: 3, max: 6 };
    const all = createAutoscale(base);
    const tryWith = (overrides: Partial<AutoscaleSettings>) =>
      getErrorCode(() => createAutoscale({ ...base, ...overrides }));
    const resolveBound = (text: string): number => parseNumber(String(all[text as "min"] ?? text));
    for (const [name = "", defaultText = "", range = ""] of AUTOSCALE) {
      const actualDefault = all[name as keyof typeof all];
      if (!defaultText.startsWith("none"))
        expect(defaultText.replaceAll(",", ""), name).toBe(String(actualDefault));
      if (name === "isDryRun") continue;
      const [min, max] = range.split(" to ").map(resolveBound);
      // A bound may be another setting, so each setting is varied with the others fixed.
      expect(tryWith({ [name]: min }), name).toBe("accepted");
      expect(tryWith({ [name]: min! - 0.01 }), name).toBe("CLUSTER_SETTINGS");
      expect(tryWith({ [name]: max! * 1.01 + 1 }), name).toBe("CLUSTER_SETTINGS");
    }
    expect(tryWith({ min: 3.5 })).toBe("CLUSTER_SETTINGS");
    expect(tryWith({ maximum: 7 } as object)).toBe("CLUSTER_SETTINGS");
  });

  test("for a request", () => {
    const row = (name: string): string[] => REQUEST.find(([item]) => item === name)!;
    for (const [name, value] of Object.entries(READ_MODE)) {
      expect(row(`mode.${name}`)[2]).toBe(String(value));
    }
    const levels = row("consistency.level")[3]!.replace(" (writes)", "");
    expect(levels.split(", ")).toEqual([...LEVELS]);
  });

  test("for a node", () => {
    const [, defaultText] = NODE.find(([name]) => name === "requestsMax")!;
    const limits = read("cluster/replication/request-table.ts");
    expect(limits).toContain(`const REQUESTS_MAX = ${parseNumber(defaultText!)};`);
  });
});
