// Tests waitForClusterReady with fake nodes that report which peers they cannot reach.

import { afterEach, expect, test } from "vitest";
import { systemTimer, type Timer } from "../../../../bench/measure/time/timer.ts";
import { waitForClusterReady } from "../../../../bench/stores/cluster/cluster-ready.ts";
import { Access } from "../../../../cluster/transport/grpc/access.ts";
import { GrpcServer } from "../../../../cluster/transport/grpc/server.ts";
import { reservePort } from "../../../support/free-port.ts";

/** A timer that fires on the next event-loop tick, whatever the delay. */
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

interface NodeStatus {
  /** The peers that the node cannot reach. */
  readonly unreached?: readonly string[];
  /** The keyspaces that the node is still rebuilding. */
  readonly lacking?: readonly string[];
}

/** Starts a node that returns the given statuses in order, and then repeats the last. */
async function startFakeNode(node: string, ...statuses: NodeStatus[]) {
  const server = new GrpcServer({
    access: new Access(undefined, false),
    connectionsMax: 10,
    messageBytesMax: 1e6,
    timers: { after: () => () => {} },
    onRefused: () => {},
  });
  servers.push(server);
  const listen = `127.0.0.1:${await reservePort()}`;
  let requests = 0;
  server.serve("Admin", {
    status: (_: unknown, done: (error: null, response: object) => void) => {
      done(null, { node, ...statuses[Math.min(requests++, statuses.length - 1)] });
    },
  });
  return {
    id: node,
    address: `127.0.0.1:${await server.listen(listen)}`,
    countRequests: () => requests,
  };
}

test("waits until all nodes reach each other and have finished rebuilding", async () => {
  const first = await startFakeNode("n1", { unreached: ["n2"] }, { lacking: ["data"] }, {});
  const nodes = [first, await startFakeNode("n2", {})];
  expect(await waitForClusterReady(timer, nodes, () => false)).toEqual([]);
  expect(first.countRequests()).toBe(3);
});

test("reports the remaining problems at the timeout, except for exited nodes", async () => {
  const first = await startFakeNode("n1", { unreached: ["n2", "n3"] });
  const silent = { id: "n2", address: (await startFakeNode("n2")).address };
  const exited = { id: "n3", address: silent.address };
  servers.at(-1)!.close();
  const nodes = [first, silent, exited];
  expect(await waitForClusterReady(timer, nodes, (id) => id === "n3")).toEqual([
    "n1 cannot reach n2",
    "n2 is not responding",
  ]);
});
