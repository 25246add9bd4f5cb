import { describe, expect, test } from "vitest";
import { ClusterError } from "../../../cluster/errors.ts";
import { foundingOwnership } from "../../../cluster/ownership/ownership.ts";
import { Topology, topologyOf } from "../../../cluster/replication/topology.ts";
import { positionOf } from "../../../cluster/ring/position.ts";
import { fallbacksOf, PreferenceLists } from "../../../cluster/ring/preference-list.ts";
import { createEvenRing, createRacks } from "../ring/clusters.ts";
import { createUsersKeyspace } from "./contacts.ts";

/**
 * A node id is the data centre, the rack number, and the node's index in the rack, as in "a1-0".
 */
const nodes = [...createRacks([2, 2], "a"), ...createRacks([1, 1], "b")];
const owners = ["a0-0", "b0-0", "a1-0", "a0-1", "b1-0", "a1-1", "a0-0", "a0-1"];
const ring = createEvenRing(nodes, owners);
const keyspace = createUsersKeyspace({ a: 3, b: 1 });
const keys = Array.from({ length: 200 }, (_, i) => new TextEncoder().encode(`key ${i}`));

describe("a topology", () => {
  const topology = new Topology(ring, keyspace);
  const lists = new PreferenceLists(ring, keyspace.replicas);

  test("maps each key to the same vnode as the ring", () => {
    for (const key of keys) expect(topology.vnodeOf(key)).toBe(ring.lookup(positionOf(key)));
    expect(new Set(keys.map((key) => topology.vnodeOf(key))).size).toBe(owners.length);
  });

  test("has the primaries of the preference list, with their data centres", () => {
    for (let vnode = 0; vnode < owners.length; vnode++) {
      const contacts = topology.contactsOf(vnode);
      expect(contacts.map(({ node }) => node)).toEqual(lists.at(vnode).nodes);
      for (const { node, dc, role } of contacts) expect([dc, role]).toEqual([node[0], "primary"]);
      expect(topology.fallbacks(vnode)).toEqual(fallbacksOf(ring, vnode, lists.at(vnode)));
    }
    for (const key of keys) {
      expect(topology.primariesOf(key)).toEqual(topology.contactsOf(topology.vnodeOf(key)));
    }
  });

  test("returns the same cached arrays on every call", () => {
    for (let vnode = 0; vnode < owners.length; vnode++) {
      expect(topology.contactsOf(vnode)).toBe(topology.contactsOf(vnode));
      expect(topology.fallbacks(vnode)).toBe(topology.fallbacks(vnode));
    }
  });

  test("reports its replica count, and the data centre of each node", () => {
    expect(topology.n).toBe(4);
    expect(topology.dcOf("b1-0")).toBe("b");
    expect(topology.dcOf("unknown")).toBeUndefined();
  });
});

test("pending nodes are listed once, after the primaries, and only for writes", () => {
  const queriedVnodes: number[] = [];
  const topology = new Topology(ring, keyspace, (vnode) => {
    queriedVnodes.push(vnode);
    return vnode === 0 ? ["b1-0", "a0-0", "b1-0", "a1-1"] : [];
  });
  const contacts = topology.contactsOf(0);
  const primaries = contacts.filter(({ role }) => role === "primary").map(({ node }) => node);
  expect(primaries).toEqual(new PreferenceLists(ring, keyspace.replicas).at(0).nodes);
  const pendingNodes = ["b1-0", "a1-1"].filter((node) => !primaries.includes(node));
  expect(contacts.slice(primaries.length)).toEqual(
    pendingNodes.map((node) => ({ node, dc: node[0], role: "pending" })),
  );
  expect(pendingNodes.length).toBeGreaterThan(0);
  const key = keys.find((candidate) => topology.vnodeOf(candidate) === 0)!;
  expect(topology.primariesOf(key)).toEqual(contacts.slice(0, primaries.length));
  expect(topology.contactsOf(0)).toBe(contacts);
  expect(queriedVnodes).toEqual([0]);
});

test("a pending node that is not in the ring fails an assertion", () => {
  const topology = new Topology(ring, keyspace, () => ["unknown-node"]);
  expect(() => topology.contactsOf(0)).toThrow("I2: unknown pending node unknown-node");
});

test("replicas in a data centre without nodes are rejected, naming the data centre", () => {
  // The ownership record of a new cluster, with its initial ring.
  const founding = foundingOwnership("c", ring, ["a0-0"]);
  const make = () => topologyOf(founding, createUsersKeyspace({ a: 2, c: 1 }));
  expect(make).toThrow(ClusterError);
  expect(make).toThrow(
    'keyspace "users" requires 1 replicas in data centre "c", which has no nodes; use one of a, b',
  );
  expect(topologyOf(founding, createUsersKeyspace({ a: 2, c: 0 })).n).toBe(2);
  // At a later ring epoch this is accepted, because the data centre may have been lost.
  const later = { ...founding, epoch: founding.epoch + 3 };
  expect(topologyOf(later, createUsersKeyspace({ a: 2, c: 1 })).n).toBe(3);
});

test("with fewer nodes than replicas, the contact list is shorter but N is unchanged", () => {
  const topology = new Topology(ring, createUsersKeyspace({ b: 5 }));
  expect(topology.n).toBe(5);
  expect(topology.contactsOf(0)).toHaveLength(2);
});
