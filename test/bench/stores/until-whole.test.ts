// Nodes that say of themselves whom they reach, and whoever waits for all of them.

import { afterEach, expect, test } from "vitest";
import { systemTimer, type Timer } from "../../../bench/measure/timer.ts";
import { waitForClusterReady } from "../../../bench/stores/process-cluster.ts";
import { Access } from "../../../cluster/transport/grpc/access.ts";
import { GrpcServer } from "../../../cluster/transport/grpc/server.ts";

/** Nobody waits for longer than a turn. */
const timer: Timer = {
  ...systemTimer,
  after: (_delayNs, callback) => {
    systemTimer.nextTurn(callback);
    return () => {};
  },
};

const servers: GrpcServer[] = [];

afterEach(() => {
  for (const server of servers.splice(0)) server.close();
});

interface Says {
  readonly unreached?: readonly string[];
  readonly lacking?: readonly string[];
}

/** Its answers in their order; the last stays. */
async function nodeThat(node: string, ...says: Says[]) {
  const server = new GrpcServer({
    access: new Access(undefined, false),
    connectionsMax: 10,
    messageBytesMax: 1e6,
    timers: { after: () => () => {} },
    onRefused: () => {},
  });
  servers.push(server);
  let asked = 0;
  server.serve("Admin", {
    status: (_: unknown, done: (error: null, response: object) => void) => {
      done(null, { node, ...says[Math.min(asked++, says.length - 1)] });
    },
  });
  return {
    id: node,
    address: `127.0.0.1:${await server.listen("127.0.0.1:0")}`,
    asked: () => asked,
  };
}

test("nodes are waited for until they reach each other and lack nothing", async () => {
  const first = await nodeThat("n1", { unreached: ["n2"] }, { lacking: ["data"] }, {});
  const nodes = [first, await nodeThat("n2", {})];
  expect(await waitForClusterReady(timer, nodes, () => false)).toEqual([]);
  expect(first.asked()).toBe(3);
});

test("what keeps nodes apart is told in the end, but not of those that have ended", async () => {
  const first = await nodeThat("n1", { unreached: ["n2", "n3"] });
  const silent = { id: "n2", address: (await nodeThat("n2")).address };
  const ended = { id: "n3", address: silent.address };
  servers.at(-1)!.close();
  const nodes = [first, silent, ended];
  expect(await waitForClusterReady(timer, nodes, (id) => id === "n3")).toEqual([
    "n1 does not reach n2",
    "n2 does not answer",
  ]);
});
