// Checks rings and preference lists. The checker takes them as plain data and shares no code with
// the ring planner.
//
//  P1. The vnodes partition the positions 0 to 2^32 - 1: tokens are ascending, each vnode has an
//      existing owner, and a lookup returns the vnode whose range contains the position.
//  P2. The nodes of a preference list are distinct. The list has the required number of nodes from
//      each data centre (or all of its nodes that own vnodes, if there are fewer), in min(replicas,
//      racks) racks. The list reports the number of missing replicas.
//  P3. From one ring to the next, at most 1.25 times the minimum necessary fraction of the ring
//      moves, plus a tolerance.
//  P4. Two rings with the same epoch are equal, and so are their preference lists.

import type { JudgedList, JudgedRing } from "../../../cluster/checking/placement.ts";

const POSITIONS = 2 ** 32;
const MOVED_FACTOR = 1.25;

interface PlacementProblem {
  readonly property: "P1" | "P2" | "P3" | "P4";
  readonly message: string;
}

/** Checks property P1 (see the top of this file). */
export function checkOwnership(ring: JudgedRing): PlacementProblem[] {
  const { tokens, owners, nodes } = ring;
  const problems: string[] = [];
  if (tokens.length === 0) problems.push("there are no vnodes");
  if (owners.length !== tokens.length) {
    problems.push(`${tokens.length} vnodes have ${owners.length} owners`);
  }
  if (new Set(nodes.map(({ id }) => id)).size < nodes.length)
    problems.push("two nodes have the same id");
  let covered = 0;
  for (let vnode = 0; vnode < tokens.length; vnode++) {
    const token = tokens[vnode]!;
    const previous = vnode > 0 ? tokens[vnode - 1]! : tokens[tokens.length - 1]! - POSITIONS;
    if (!Number.isInteger(token) || token < 0 || token >= POSITIONS || token <= previous) {
      problems.push(
        `vnode ${vnode}: token ${token} is out of range or not above the previous token`,
      );
      continue;
    }
    covered += token - previous;
    if (nodes[owners[vnode]!] === undefined) problems.push(`vnode ${vnode} has no owner`);
    const first = (previous + 1 + POSITIONS) % POSITIONS;
    const middle = (previous + Math.ceil((token - previous) / 2) + POSITIONS) % POSITIONS;
    for (const position of [first, middle, token]) {
      const found = ring.lookup(position);
      if (found === vnode) continue;
      problems.push(
        `position ${position} belongs to vnode ${vnode}, but the lookup returns vnode ${found}`,
      );
    }
  }
  if (covered !== POSITIONS)
    problems.push(`the vnodes cover ${covered} positions, expected ${POSITIONS}`);
  return problems.map((message) => ({ property: "P1", message }));
}

/** Checks property P2 for all preference lists; `listAt` returns the list of a vnode. */
export function checkLists(
  ring: JudgedRing,
  rule: Readonly<Record<string, number>>,
  listAt: (vnode: number) => JudgedList,
): PlacementProblem[] {
  const owning = new Set(Array.from(ring.owners));
  const owners = ring.nodes.filter((_, node) => owning.has(node));
  const nodesById = new Map(ring.nodes.map((node) => [node.id, node]));
  const problems: string[] = [];
  for (let vnode = 0; vnode < ring.tokens.length; vnode++) {
    const { nodes, missing } = listAt(vnode);
    const fail = (detail: string) => problems.push(`vnode ${vnode}: ${nodes.join(" ")}: ${detail}`);
    if (new Set(nodes).size < nodes.length) fail("a node is listed twice");
    const known = nodes.flatMap((id) => nodesById.get(id) ?? []);
    if (known.length < nodes.length) fail("a listed node is not in the ring");
    const dcs = new Set([...Object.keys(rule), ...ring.nodes.map(({ dc }) => dc)]);
    for (const dc of dcs) {
      const required = Object.hasOwn(rule, dc) ? rule[dc]! : 0;
      const dcOwners = owners.filter((node) => node.dc === dc);
      const listed = known.filter((node) => node.dc === dc);
      const expected = Math.min(required, dcOwners.length);
      if (listed.length !== expected)
        fail(`the list has ${listed.length} nodes of ${dc}, expected ${expected}`);
      const racks = Math.min(required, new Set(dcOwners.map(({ rack }) => rack)).size);
      const listedRacks = new Set(listed.map(({ rack }) => rack)).size;
      if (listedRacks < racks)
        fail(`the list covers ${listedRacks} racks of ${dc}, expected ${racks}`);
      const reported = missing.find((entry) => entry.dc === dc)?.replicas ?? 0;
      if (reported !== required - expected)
        fail(
          `${required - expected} replicas are missing in ${dc}, but the list reports ${reported}`,
        );
    }
    const owner = ring.nodes[ring.owners[vnode]!]!;
    const isFirst = nodes[0] === owner.id || (rule[owner.dc] ?? 0) === 0;
    if (!isFirst) fail(`the list does not begin with the owner, ${owner.id}`);
  }
  return problems.map((message) => ({ property: "P2", message }));
}

/**
 * Checks property P3. `slack` is the tolerance for counts that do not divide evenly, as a fraction
 * of the ring.
 */
export function checkMovement(
  before: JudgedRing,
  after: JudgedRing,
  slack: number,
): PlacementProblem[] {
  const ends = [...Array.from(before.tokens), ...Array.from(after.tokens), POSITIONS - 1];
  ends.sort((a, b) => a - b);
  let moved = 0;
  let last = -1;
  for (const end of ends) {
    const from = before.nodes[before.owners[before.lookup(end)]!]!.id;
    const to = after.nodes[after.owners[after.lookup(end)]!]!.id;
    if (from !== to) moved += end - last;
    last = end;
  }
  const movedFraction = moved / POSITIONS;
  const allowed = computeMinimumMovement(before.nodes, after.nodes) * MOVED_FACTOR + slack;
  if (movedFraction <= allowed) return [];
  const message =
    `a fraction of ${movedFraction.toFixed(4)} of the ring moves, but at ` +
    `most ${allowed.toFixed(4)} is allowed`;
  return [{ property: "P3", message }];
}

/** Returns the minimum fraction that must move: the sum of the capacity shares that nodes lose. */
function computeMinimumMovement(
  before: readonly JudgedRing["nodes"][number][],
  after: readonly JudgedRing["nodes"][number][],
): number {
  const total = (nodes: readonly JudgedRing["nodes"][number][]) =>
    nodes.reduce((sum, n) => sum + n.capacity, 0);
  const sumAfter = total(after);
  return before.reduce((lost, { id, capacity }) => {
    const capacityAfter = after.find((node) => node.id === id)?.capacity ?? 0;
    return lost + Math.max(0, capacity / total(before) - capacityAfter / sumAfter);
  }, 0);
}

/** Checks property P4 for two rings and their preference lists, as computed by two nodes. */
export function checkAgreement(
  a: JudgedRing,
  listOfA: (vnode: number) => JudgedList,
  b: JudgedRing,
  listOfB: (vnode: number) => JudgedList,
): PlacementProblem[] {
  if (a.epoch !== b.epoch) return [];
  const reportProblem = (detail: string): PlacementProblem[] => {
    return [{ property: "P4", message: `two rings of epoch ${a.epoch}: ${detail}` }];
  };
  if (JSON.stringify(Array.from(a.tokens)) !== JSON.stringify(Array.from(b.tokens))) {
    return reportProblem("their tokens differ");
  }
  for (let vnode = 0; vnode < a.tokens.length; vnode++) {
    const listA = listOfA(vnode).nodes.join(" ");
    const listB = listOfB(vnode).nodes.join(" ");
    if (a.nodes[a.owners[vnode]!]?.id !== b.nodes[b.owners[vnode]!]?.id) {
      return reportProblem(`vnode ${vnode} has a different owner in each`);
    }
    if (listA !== listB)
      return reportProblem(
        `vnode ${vnode} has the preference list ${listA} in one and ${listB} in the other`,
      );
  }
  return [];
}
