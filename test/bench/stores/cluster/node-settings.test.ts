// Tests which data folder the settings of a node mean, after an edit, a move or a copy.

import fs from "node:fs";
import path from "node:path";
import { expect, test } from "vitest";
import {
  claimData,
  readConfigFile,
  readNodeConfig,
} from "../../../../bench/stores/cluster/node-settings.ts";
import { writeNodes } from "../../../../bench/stores/cluster/process-cluster.ts";
import { newDir } from "../../cli/new-dir.ts";

function writeSettings(dir: string, data: string): void {
  const settings = {
    id: "n1",
    listen: "127.0.0.1:0",
    dir: data,
    nodes: [{ id: "n1", address: "127.0.0.1:0" }],
    keyspaces: [{ name: "data", replicas: { dc1: 1 } }],
  };
  fs.mkdirSync(path.join(dir, "n1"), { recursive: true });
  fs.writeFileSync(path.join(dir, "n1", "node.yaml"), JSON.stringify(settings));
}

/** Creates the folder `live` of a cluster that has run. `@` in the setting is the parent folder. */
function createCluster(setting: string) {
  const root = fs.realpathSync(newDir());
  const at = (name: string) => path.join(root, name);
  writeSettings(at("live"), setting.replace("@", root));
  writeNodes(at("live"), [{ id: "n1", address: "127.0.0.1:0", dc: "dc1" }]);
  fs.mkdirSync(at("live/n1/data"));
  fs.writeFileSync(at("live/n1/pid"), "");
  const copy = (from: string, to: string) => {
    fs.cpSync(at(from), at(to), { recursive: true, verbatimSymlinks: true });
  };
  /** Expects `--dir` and `--config` to agree. */
  const findData = (name: string): string => {
    const { dir } = readNodeConfig(at(name), "n1");
    expect(readConfigFile(at(`${name}/n1/node.yaml`)).dir).toBe(dir);
    return path.relative(root, dir);
  };
  return { at, copy, findData };
}

test.each([
  ["this release", "n1/data"],
  ["an earlier release with an absolute --dir", "@/live/n1/data"],
  ["an earlier release with a relative --dir", "live/n1/data"],
])("the settings of %s mean the folder that they are in", (_, setting) => {
  const { at, copy, findData } = createCluster(setting);
  copy("live", "copy");
  expect([findData("live"), findData("copy")]).toEqual(["live/n1/data", "copy/n1/data"]);
  fs.symlinkSync(at("copy/n1/node.yaml"), at("link.yaml"));
  expect(readConfigFile(at("link.yaml")).dir).toBe(at("copy/n1/data"));
  fs.rmSync(at("copy/n1/data"), { recursive: true });
  expect(findData("copy")).toBe("copy/n1/data");
  copy("live/n1", "single");
  expect(readConfigFile(at("single/node.yaml")).dir).toBe(at("single/data"));
  fs.renameSync(at("live"), at("moved"));
  expect(findData("moved")).toBe("moved/n1/data");
});

test("a file of the user's keeps its path, even into the folder of a cluster", () => {
  const { at, copy } = createCluster("@/live/n1/data");
  copy("live/n1/node.yaml", "mine.yaml");
  expect(readConfigFile(at("mine.yaml")).dir).toBe(at("live/n1/data"));
  writeSettings(at("settings"), "n1/data");
  expect(readConfigFile(at("settings/n1/node.yaml")).dir).toBe("n1/data");
});

test.each([
  ["a path on another disk", "@/disk/n1/data", "disk/n1/data"],
  ["a link to another disk", "n1/data", "disk/n1/data"],
  ["another path in the original", "@/live/store", "live/store"],
])("%s is kept, and a copy is refused until it has data of its own", (_, setting, data) => {
  const { at, copy, findData } = createCluster(setting);
  fs.mkdirSync(at(data), { recursive: true });
  if (setting === "n1/data") {
    fs.rmdirSync(at("live/n1/data"));
    fs.symlinkSync(at(data), at("live/n1/data"));
  }
  claimData({ dir: at("live"), id: "n1" });
  copy("live", "copy");
  expect(fs.realpathSync(at(findData("live")))).toBe(at(data));
  const refusal = expect.objectContaining({
    code: "CLUSTER_SETTINGS",
    message: expect.stringMatching(/copy those data to \S+copy\/n1\/data, .* "dir: n1\/data"/),
  });
  expect(() => readNodeConfig(at("copy"), "n1")).toThrow(refusal);
  expect(() => readConfigFile(at("copy/n1/node.yaml"))).toThrow(refusal);

  fs.rmSync(at("copy/n1/data"), { recursive: true });
  copy(data, "copy/n1/data");
  writeSettings(at("copy"), "n1/data");
  expect(findData("copy")).toBe("copy/n1/data");
});

test("a folder keeps its data on another disk when it is moved", () => {
  const { at, findData } = createCluster("@/disk/n1/data");
  fs.mkdirSync(at("disk/n1/data"), { recursive: true });
  claimData({ dir: at("live"), id: "n1" });
  fs.renameSync(at("live"), at("moved"));
  expect(findData("moved")).toBe("disk/n1/data");
});
