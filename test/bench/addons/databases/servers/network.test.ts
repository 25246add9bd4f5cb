import { spawn } from "node:child_process";
import { once } from "node:events";
import os from "node:os";
import { afterEach, expect, test, vi } from "vitest";
import {
  findNamespaceProblem,
  ServerNetwork,
} from "../../../../../bench/addons/databases/servers/network.ts";
import { LOCAL_KINDS } from "../../../../../bench/addons/databases/start-local.ts";

afterEach(() => {
  vi.unstubAllEnvs();
});

const hasInterface = (network: string) => Object.keys(os.networkInterfaces()).includes(network);

test("without network namespaces, a partition is rejected with advice", async () => {
  vi.stubEnv("PATH", "/nowhere");
  const reason =
    /requires network namespaces, and therefore Linux, iproute2 and root: pause them instead/;
  // `canCut` requests servers that can be partitioned from each other.
  const shape = { nodes: 3, replicas: 0, canCut: true };
  expect(LOCAL_KINDS.redis.findIncompatibility!(shape)).toMatch(reason);
  expect(LOCAL_KINDS.cassandra.findIncompatibility!(shape)).toMatch(reason);
  expect(LOCAL_KINDS.redis.findIncompatibility!({ ...shape, canCut: false })).toBeUndefined();
  await expect(ServerNetwork.open(["a"])).rejects.toMatchObject({ code: "STORE_UNSUPPORTED" });
});

test.skipIf(findNamespaceProblem() !== undefined)(
  "with network namespaces: a killed process leaves no network behind",
  async () => {
    const program = `
    import { ServerNetwork } from "./bench/addons/databases/servers/network.ts";
    const network = await ServerNetwork.open(["a", "b"]);
    console.log(network.getHost("a").split(".")[2]);
    setInterval(() => {}, 1e6);`;
    const args = ["--input-type=module-typescript", "-e", program];
    const child = spawn(process.execPath, args, { stdio: ["ignore", "pipe", "inherit"] });
    const [subnet] = (await once(child.stdout, "data")) as [Buffer];
    const interfaceName = `ringbench${String(subnet).trim()}`;
    expect(hasInterface(interfaceName)).toBe(true);
    child.kill("SIGKILL");
    await vi.waitFor(() => expect(hasInterface(interfaceName)).toBe(false), { timeout: 600_000 });
  },
);
