import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, test, vi } from "vitest";
import { getAdvertisedAddress, parseNodeConfig } from "../../../cluster/server/node-config.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { startAlone } from "./alone.ts";

const WHOLE = `
id: n1
listen: 127.0.0.1:7101
dir: data/n1
nodes: [{ id: n1, address: "127.0.0.1:7101" }]
keyspaces: [{ name: data, replicas: { dc1: 1 } }]
`;

function why(text: string, environment = {}): string {
  try {
    parseNodeConfig(text, environment);
  } catch (error) {
    expect(error).toMatchObject({ code: "CLUSTER_SETTINGS" });
    return (error as Error).message;
  }
  return "it was taken";
}

describe("the settings of a node", () => {
  test("are few, and the rest has values that are documented", () => {
    expect(parseNodeConfig(WHOLE)).toMatchObject({
      cluster: "ringbench",
      engine: "lsm",
      dc: "dc1",
      capacity: 1,
      requestsMax: 4096,
      nodes: [{ id: "n1", address: "127.0.0.1:7101", dc: "dc1", capacity: 1 }],
    });
  });

  test("can come from the environment, which wins", () => {
    const environment = { RINGBENCH_NODE_LISTEN: "127.0.0.1:9", RINGBENCH_NODE_CACHE_BYTES: "7" };
    const words = { RINGBENCH_NODE_SCRATCH: "true", OTHER: "x" };
    const config = parseNodeConfig(WHOLE, { ...environment, ...words });
    expect(config).toMatchObject({ listen: "127.0.0.1:9", cacheBytes: 7, scratch: true });
  });

  test.each([undefined, true])("reach the stores: scratch %s", async (scratch) => {
    const open = vi.spyOn(await loadEngine("memory"), "open");
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-config-"));
    const node = await startAlone(dir, { scratch });
    await node.stop();
    fs.rmSync(dir, { recursive: true });
    const given = open.mock.calls.map(([options]) => options.scratch);
    open.mockRestore();
    expect(new Set(given)).toEqual(new Set([scratch ?? false]));
  });

  test("that are wrong are all named, with where they are", () => {
    const said = why(WHOLE.replace("id: n1\n", "id: n 1\n").replace("dir: data/n1", "folder: x"));
    expect(said).toContain("id: letters, digits");
    expect(said).toContain("dir: ");
    expect(said).toContain("folder");
  });

  test("with a star that YAML takes for an alias are named, with file, line and cure", () => {
    const text = WHOLE.replace("listen: 127.0.0.1", "listen: *");
    const parse = () => parseNodeConfig(text, {}, "n1.yaml");
    expect(parse).toThrow(/^n1\.yaml: listen, line 3: .* 0\.0\.0\.0$/);
    const nested = WHOLE.replace('address: "127.0.0.1:7101"', "address: *x");
    expect(why(nested)).toContain("nodes.address, line 5: ");
  });

  test("have names of digits alone in the environment too", () => {
    const rack = "12345678901234567890";
    expect(parseNodeConfig(WHOLE, { RINGBENCH_NODE_RACK: rack }).rack).toBe(rack);
  });

  test("that are wrong in the environment are not looked for in the file", () => {
    expect(why(WHOLE, { RINGBENCH_NODE_ID: "n 1" })).toContain("id, from the environment: ");
  });

  test("lead others to an address that they can reach", () => {
    const everywhere = WHOLE.replace("listen: 127.0.0.1:7101", "listen: 0.0.0.0:7101");
    expect(getAdvertisedAddress(parseNodeConfig(everywhere), 7101)).toBe("127.0.0.1:7101");
    const advertised = parseNodeConfig(`${everywhere}advertise: n1.example:7000`);
    expect(getAdvertisedAddress(advertised, 7101)).toBe("n1.example:7000");
    const anyPort = parseNodeConfig(WHOLE.replace("listen: 127.0.0.1:7101", "listen: 127.0.0.1:0"));
    expect(getAdvertisedAddress(anyPort, 40_000)).toBe("127.0.0.1:40000");
  });

  test.each([
    ["", "it has no settings"],
    ["a: [", "it is no YAML"],
    ["id: n1\ncacheBytes: 64.000", "cacheBytes, line 2: 64.000 can mean 64 or 64000: write one"],
    [WHOLE.replace(/nodes:.*/, ""), "or a seed of one that is there"],
    [WHOLE.replace("replicas: { dc1: 1 }", "replicas: { dc1: -1 }"), "keyspaces.0.replicas.dc1"],
    [WHOLE.replace("listen: 127.0.0.1:7101", "listen: 7101"), "listen: "],
    [
      WHOLE.replace("listen: 127.0.0.1:7101", 'listen: "*:7101"'),
      "listen: HOST:PORT, with 0.0.0.0",
    ],
  ])("%j", (text, expected) => {
    expect(why(text)).toContain(expected);
  });
});
