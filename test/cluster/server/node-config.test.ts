import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { describe, expect, test, vi } from "vitest";
import { getAdvertisedAddress, parseNodeConfig } from "../../../cluster/server/node-config.ts";
import { loadEngine } from "../../../engines/registry.ts";
import { startSingleNode } from "./single-node.ts";

const VALID_CONFIG = `
id: n1
listen: 127.0.0.1:7101
dir: data/n1
nodes: [{ id: n1, address: "127.0.0.1:7101" }]
keyspaces: [{ name: data, replicas: { dc1: 1 } }]
`;

function getParseError(text: string, environment = {}): string {
  try {
    parseNodeConfig(text, environment);
  } catch (error) {
    expect(error).toMatchObject({ code: "CLUSTER_SETTINGS" });
    return (error as Error).message;
  }
  return "the settings were accepted";
}

describe("the settings of a node", () => {
  test("have documented defaults for everything optional", () => {
    expect(parseNodeConfig(VALID_CONFIG)).toMatchObject({
      cluster: "ringbench",
      engine: "lsm",
      dc: "dc1",
      capacity: 1,
      requestsMax: 4096,
      nodes: [{ id: "n1", address: "127.0.0.1:7101", dc: "dc1", capacity: 1 }],
    });
  });

  test("have switches for hints and anti-entropy, which are on by default", () => {
    expect(parseNodeConfig(VALID_CONFIG)).toMatchObject({ hints: true, antiEntropy: true });
    for (const off of ["false", "off"]) {
      const environment = { RINGBENCH_NODE_ANTI_ENTROPY: off };
      const config = parseNodeConfig(`${VALID_CONFIG}hints: ${off}`, environment);
      expect(config).toMatchObject({ hints: false, antiEntropy: false });
    }
    expect(getParseError(`${VALID_CONFIG}hints: no`)).toContain("hints: must be true or false");
  });

  test("can be overridden by environment variables", () => {
    const environment = { RINGBENCH_NODE_LISTEN: "127.0.0.1:9", RINGBENCH_NODE_CACHE_BYTES: "7" };
    // `scratch` marks the stores as disposable: a power loss may destroy them.
    const moreVariables = { RINGBENCH_NODE_SCRATCH: "true", OTHER: "x" };
    const config = parseNodeConfig(VALID_CONFIG, { ...environment, ...moreVariables });
    expect(config).toMatchObject({ listen: "127.0.0.1:9", cacheBytes: 7, scratch: true });
  });

  test("take numbers and switches in quotes, with the units of flags", () => {
    const text = `${VALID_CONFIG.replace("dc1: 1", 'dc1: "1"')}
cacheBytes: "16777216"
nodeCacheBytes: 64MiB
requestsMax: 2k
capacity: "1.5"
wanMs: "20"
hintWindowSeconds: 2h
upkeepBytesPerSecond: 8MiB/s
hints: "false"
autoscale: { min: "1", max: "3", requestsPerSecond: 600/min, coolDownMs: 1min, isDryRun: on }`;
    expect(parseNodeConfig(text, { RINGBENCH_NODE_REQUEST_BYTES_MAX: "1GiB" })).toMatchObject({
      keyspaces: [{ replicas: { dc1: 1 } }],
      cacheBytes: 2 ** 24,
      nodeCacheBytes: 2 ** 26,
      requestsMax: 2000,
      requestBytesMax: 2 ** 30,
      capacity: 1.5,
      wanMs: 20,
      hintWindowSeconds: 7200,
      upkeepBytesPerSecond: 2 ** 23,
      hints: false,
      autoscale: { min: 1, max: 3, requestsPerSecond: 10, coolDownMs: 60_000, isDryRun: true },
    });
  });

  test.each([
    ['cacheBytes: "64.000"', 'cacheBytes: "64.000" could mean 64 or 64000'],
    ['hintWindowSeconds: "10.000"', 'hintWindowSeconds: "10.000" could mean 10 or 10000'],
    ['requestsMax: ""', 'requestsMax: "" is not a number, such as 5000 or 5k'],
    ["wanMs: 5MiB", 'wanMs: "5MiB" is not a time'],
    ['connectionsMax: "-1"', "connectionsMax: Too small"],
  ])("refuse %s", (line, message) => {
    expect(getParseError(VALID_CONFIG + line)).toContain(message);
  });

  test.each([undefined, true])("are passed to the engines: scratch %s", async (scratch) => {
    const open = vi.spyOn(await loadEngine("memory"), "open");
    const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-config-"));
    const node = await startSingleNode(dir, { scratch });
    await node.stop();
    fs.rmSync(dir, { recursive: true });
    const given = open.mock.calls.map(([options]) => options.scratch);
    open.mockRestore();
    expect(new Set(given)).toEqual(new Set([scratch ?? false]));
  });

  test("report every invalid setting by name", () => {
    const message = getParseError(
      VALID_CONFIG.replace("id: n1\n", "id: n 1\n").replace("dir: data/n1", "folder: x"),
    );
    expect(message).toContain("id: must be 1 to 64 letters, digits");
    expect(message).toContain("dir: ");
    expect(message).toContain("folder");
  });

  test("report a * that YAML reads as an alias, with file, line and advice", () => {
    const text = VALID_CONFIG.replace("listen: 127.0.0.1", "listen: *");
    const parse = () => parseNodeConfig(text, {}, "n1.yaml");
    expect(parse).toThrow(
      /^n1\.yaml: listen, line 3: .* 0\.0\.0\.0 for all addresses of this machine$/,
    );
    const nested = VALID_CONFIG.replace('address: "127.0.0.1:7101"', "address: *x");
    expect(getParseError(nested)).toContain("nodes.address, line 5: ");
  });

  test("keep an all-digit name from the environment as a string", () => {
    const rack = "12345678901234567890";
    expect(parseNodeConfig(VALID_CONFIG, { RINGBENCH_NODE_RACK: rack }).rack).toBe(rack);
  });

  test("attribute an invalid value to the environment if it came from there", () => {
    expect(getParseError(VALID_CONFIG, { RINGBENCH_NODE_ID: "n 1" })).toContain(
      "id, from the environment: ",
    );
  });

  test("take seeds and single certificate files from the environment", () => {
    const config = parseNodeConfig(`${VALID_CONFIG}tls: { ca: ca.pem, cert: old.pem }`, {
      RINGBENCH_NODE_SEEDS: "a:1, b:2",
      RINGBENCH_NODE_TLS_CERT: "n1.pem",
      RINGBENCH_NODE_TLS_KEY: "n1-key.pem",
    });
    expect(config.seeds).toEqual(["a:1", "b:2"]);
    expect(config.tls).toEqual({ ca: "ca.pem", cert: "n1.pem", key: "n1-key.pem" });
  });

  test.each(["RINGBENCH_NODE", "RINGBENCH_NODE_0"])("ignore the Kubernetes Service %s", (name) => {
    const environment = {
      [`${name}_SERVICE_HOST`]: "10.0.0.11",
      [`${name}_SERVICE_PORT`]: "7101",
      [`${name}_SERVICE_PORT_GRPC_TLS`]: "7101",
      [`${name}_PORT`]: "tcp://10.0.0.11:7101",
      [`${name}_PORT_7101_TCP`]: "tcp://10.0.0.11:7101",
      [`${name}_PORT_7101_TCP_PROTO`]: "tcp",
      [`${name}_PORT_7101_TCP_PORT`]: "7101",
      [`${name}_PORT_7101_UDP_ADDR`]: "10.0.0.11",
    };
    expect(parseNodeConfig(VALID_CONFIG, environment)).toEqual(parseNodeConfig(VALID_CONFIG));
  });

  test.each(["PORT", "LISTN", "SERVICE", "TLS_CRT", "TLS", "A__B"])(
    "reject the mistaken variable RINGBENCH_NODE_%s by name",
    (suffix) => {
      const variable = `RINGBENCH_NODE_${suffix}`;
      expect(getParseError(VALID_CONFIG, { [variable]: "7101" })).toContain(
        `variable ${variable} `,
      );
    },
  );

  test("determine an advertised address that other nodes can reach", () => {
    const everywhere = VALID_CONFIG.replace("listen: 127.0.0.1:7101", "listen: 0.0.0.0:7101");
    expect(getAdvertisedAddress(parseNodeConfig(everywhere), 7101)).toBe("127.0.0.1:7101");
    const advertised = parseNodeConfig(`${everywhere}advertise: n1.example:7000`);
    expect(getAdvertisedAddress(advertised, 7101)).toBe("n1.example:7000");
    const anyPort = parseNodeConfig(
      VALID_CONFIG.replace("listen: 127.0.0.1:7101", "listen: 127.0.0.1:0"),
    );
    expect(getAdvertisedAddress(anyPort, 40_000)).toBe("127.0.0.1:40000");
  });

  test.each([
    ["", "expected a mapping of settings"],
    ["a: [", "invalid YAML"],
    [
      "id: n1\ncacheBytes: 64.000",
      "cacheBytes, line 2: 64.000 is ambiguous; write either 64 or 64000",
    ],
    [VALID_CONFIG.replace(/nodes:.*/, ""), "or an existing node's address in `seeds`"],
    [
      VALID_CONFIG.replace("replicas: { dc1: 1 }", "replicas: { dc1: -1 }"),
      "keyspaces.0.replicas.dc1",
    ],
    [VALID_CONFIG.replace("listen: 127.0.0.1:7101", "listen: 7101"), "listen: "],
    [
      VALID_CONFIG.replace("listen: 127.0.0.1:7101", 'listen: "*:7101"'),
      "listen: must be HOST:PORT; use 0.0.0.0",
    ],
  ])("are rejected if invalid: %j", (text, expected) => {
    expect(getParseError(text)).toContain(expected);
  });
});
