// If `isPast` reports that one set is in the causal past of another, merging the two must give the
// second set, byte for byte. The tests check this on random histories.

import { expect, it } from "vitest";
import { compareSets } from "../../../cluster/versioning/dvv-set.ts";
import { type ConflictPolicy, createPolicy } from "../../../cluster/versioning/policy.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzz } from "../../support/fuzz.ts";

const HISTORIES = 4000;
const REPLICAS = 3;

/** Returns every encoded state of replicas that write, retry each other's requests, and merge. */
function createRandomStates(policy: ConflictPolicy, random: Random): Uint8Array[] {
  const empty = { entries: [] };
  const replicas = Array.from({ length: REPLICAS }, () => policy.decode(policy.encode(empty)));
  const states: Uint8Array[] = [];
  const steps = 2 + random.nextBelow(12);
  for (let step = 1; step <= steps; step++) {
    const at = random.nextBelow(REPLICAS);
    const stored = replicas[at]!;
    const isRetry = random.nextBelow(5) === 0;
    const result = policy.update(stored, {
      request: { client: 7, number: isRetry ? random.nextBelow(step) : step },
      actor: { node: `n${at}`, epoch: 1 + random.nextBelow(2) * 2 ** 33 },
      nowWallMs: 1000,
      ...(random.nextBelow(6) === 0 ? {} : { value: Buffer.from("v".repeat(random.nextBelow(9))) }),
      ...(random.nextBelow(3) === 0 ? {} : { context: policy.read(stored).context }),
    });
    if (result.outcome !== "refused") replicas[at] = result.set;
    states.push(policy.encode(replicas[at]!));
    const other = random.nextBelow(REPLICAS);
    if (random.nextBelow(3) > 0) replicas[other] = policy.merge(replicas[other]!, replicas[at]!);
    states.push(policy.encode(replicas[other]!));
  }
  return states;
}

it.each(["dvv", "vector-clock"] as const)("%s: merging a dominated set changes nothing", (name) => {
  let detected = 0;
  let missed = 0;
  for (let seed = 1; seed <= HISTORIES; seed++) {
    const random = new Random(seed);
    const rememberedRequests = random.nextBelow(5);
    const policy = createPolicy(name, { requestMemory: rememberedRequests });
    const states = createRandomStates(policy, random);
    for (let pair = 0; pair < 10; pair++) {
      const [a, b] = [states, states].map((all) => all[random.nextBelow(all.length)]!);
      const before = policy.decode(a!);
      const after = policy.decode(b!);
      const merged = policy.merge(before, after);
      const isDominated =
        Buffer.compare(policy.encode(merged), b!) === 0 && compareSets(merged, before) !== "equal";
      const isDetected = policy.isPast(a!, 0, b!, 0);
      if (isDetected && !isDominated)
        expect.fail(`seed ${seed}, pair ${pair}: isPast is true, but the set is not dominated`);
      if (isDetected) detected++;
      else if (isDominated) missed++;
    }
  }
  expect(detected).toBeGreaterThan(HISTORIES);
  expect(missed / detected, "the fraction of dominated sets that isPast missed").toBeLessThan(0.05);
});

it("isPast is false for sets of another policy", () => {
  const dvv = createPolicy("dvv");
  const plain = createPolicy("vector-clock");
  const states = createRandomStates(plain, new Random(5));
  for (const a of states) for (const b of states) expect(dvv.isPast(a, 0, b, 0)).toBe(false);
});

it("isPast is false, or throws a decoding error, for undecodable bytes", () => {
  const policy = createPolicy("dvv");
  const states = createRandomStates(policy, new Random(3));
  const newest = states.at(-1)!;
  fuzz({
    samples: states,
    rejectionCodes: ["VERSION_STATE"],
    accepts: (input) => {
      const isDominated = policy.isPast(newest, 0, input, 0) || policy.isPast(input, 0, newest, 0);
      // If isPast accepts the input on either side, the input must be decodable.
      if (isDominated) policy.decode(input);
      return true;
    },
  });
});
