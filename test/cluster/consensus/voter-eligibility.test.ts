// Tests the handshake by which voters register their disks with each other, also with delayed
// messages, and the voter file that stores the result.
//
// `isKnownTo` returns whether the given nodes have registered this node's disk, and starts a
// handshake with those that have not. `isSuccessor` means that the disk replaces an earlier one.

import { describe, expect, test } from "vitest";
import { Electorate } from "../../../cluster/consensus/electorate.ts";
import type { DiskMessage } from "../../../cluster/consensus/vote-messages.ts";
import { VoterEligibility, VoterFile } from "../../../cluster/consensus/voter-eligibility.ts";
import type { NodeId, NodeProbes, Runtime } from "../../../cluster/runtime.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";

const FILE = "/voter/VOTER";
const probes: NodeProbes = { buggify: () => false, mark: () => {}, isPlanted: () => false };
const timers = { after: () => () => {} };

interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: DiskMessage;
}

let startCount = 0;

/** Starts a node on a disk. The messages that it sends are appended to `queue`. */
function startVoter(node: NodeId, disk: MemoryDisk, queue: Envelope[]) {
  const random = new Random(++startCount);
  const file = new VoterFile({
    files: disk.mount(),
    dir: "/voter",
    node,
    random,
    nowWallMs: startCount,
  });
  const runtime = { nodeId: node, probes, timers, random } as unknown as Runtime;
  const eligibility = new VoterEligibility({
    runtime,
    file,
    send: (to, message) => queue.push({ from: node, to, message }),
  });
  return { file, eligibility };
}

type Voter = ReturnType<typeof startVoter>;

/** Delivers all queued messages, and the responses that they cause, to the running nodes. */
function deliver(
  voters: Record<NodeId, Voter>,
  queue: Envelope[],
  delivered: Envelope[] = [],
): void {
  for (let envelope = queue.shift(); envelope !== undefined; envelope = queue.shift()) {
    delivered.push(envelope);
    voters[envelope.to]?.eligibility.receive(envelope.from, envelope.message);
  }
}

describe("the disk handshake", () => {
  test("completes in two round trips, and its result survives a restart", () => {
    const queue: Envelope[] = [];
    const disks = { a: new MemoryDisk(), b: new MemoryDisk() };
    const voters = { a: startVoter("a", disks.a, queue), b: startVoter("b", disks.b, queue) };
    const delivered: Envelope[] = [];
    expect(voters.a.eligibility.isKnownTo(["a", "b"])).toBe(false);
    deliver(voters, queue, delivered);
    expect(delivered.map(({ message }) => message.kind)).toEqual([
      "hello",
      "challenge",
      "join",
      "welcome",
    ]);
    expect(voters.a.eligibility.isKnownTo(["a", "b"])).toBe(true);
    expect(voters.a.file).toMatchObject({ isNew: true, isSuccessor: false });
    expect(voters.a.eligibility.getDiskId("b")).toBe(voters.b.file.disk);
    expect(voters.b.eligibility.getDiskId("a")).toBe(voters.a.file.disk);
    const { disk } = voters.a.file;
    disks.a.losePower();
    voters.a = startVoter("a", disks.a, queue);
    expect(voters.a.file).toMatchObject({ isNew: false, disk });
    expect(voters.a.eligibility.isKnownTo(["a", "b"])).toBe(true);
    expect(queue).toEqual([]);
  });

  test("completes even if a repeated hello arrives before the response", () => {
    const queue: Envelope[] = [];
    const a = startVoter("a", new MemoryDisk(), queue);
    const b = startVoter("b", new MemoryDisk(), queue);
    a.eligibility.isKnownTo(["b"]);
    const hello = queue.shift()!.message;
    b.eligibility.receive("a", hello);
    const first = queue.shift()!.message;
    b.eligibility.receive("a", hello);
    queue.length = 0;
    a.eligibility.receive("b", first);
    deliver({ a, b }, queue);
    expect(a.eligibility.isKnownTo(["b"])).toBe(true);
  });

  test("detects a replacement disk, which may be missing records until it recovers", () => {
    const queue: Envelope[] = [];
    const disks = { a: new MemoryDisk(), b: new MemoryDisk(), c: new MemoryDisk() };
    const nodes = ["a", "b", "c"] as const;
    const voters = {
      a: startVoter("a", disks.a, queue),
      b: startVoter("b", disks.b, queue),
      c: startVoter("c", disks.c, queue),
    };
    for (const node of nodes) {
      voters[node].eligibility.isKnownTo(nodes);
      deliver(voters, queue);
    }
    const electorate = new Electorate({ voters: nodes });
    // The roll is a hash of the voters' disk ids, as one node knows them.
    const roll = electorate.computeRoll(voters.b.eligibility);
    expect(electorate.computeRoll(voters.a.eligibility)).toBe(roll);
    expect(voters.a.eligibility.canTrustAbsence(electorate)).toBe(true);
    disks.a.wipe();
    voters.a = startVoter("a", disks.a, queue);
    voters.a.eligibility.isKnownTo(nodes);
    deliver(voters, queue);
    expect(voters.a.file.isSuccessor).toBe(true);
    for (const node of nodes)
      expect(electorate.computeRoll(voters[node].eligibility)).not.toBe(roll);
    expect(electorate.computeRoll(voters.a.eligibility)).toBe(
      electorate.computeRoll(voters.c.eligibility),
    );
    expect(voters.a.eligibility.canTrustAbsence(electorate)).toBe(false);
    expect(voters.b.eligibility.isComplete(nodes)).toBe(true);
    expect(voters.a.eligibility.isComplete(nodes)).toBe(false);
    // `recordWalked` records that this node has recovered all the keys that the peer listed.
    voters.a.file.recordWalked("b");
    expect(voters.a.eligibility.canTrustAbsence(electorate)).toBe(false);
    voters.a.file.recordWalked("c");
    expect(voters.a.eligibility.canTrustAbsence(electorate)).toBe(true);
    expect(voters.a.eligibility.isComplete(nodes)).toBe(true);
  });

  test("is not undone by delayed messages from an earlier disk", () => {
    const queue: Envelope[] = [];
    const late: Envelope[] = [];
    const disk = new MemoryDisk();
    const b = startVoter("b", new MemoryDisk(), queue);
    const first = startVoter("a", disk, queue);
    first.eligibility.isKnownTo(["b"]);
    deliver({ a: first, b }, queue, late);
    disk.wipe();
    const second = startVoter("a", disk, queue);
    second.eligibility.isKnownTo(["b"]);
    deliver({ a: second, b }, queue);
    for (const envelope of late) {
      queue.push(envelope);
      deliver({ a: second, b }, queue);
      expect(b.eligibility.getDiskId("a")).toBe(second.file.disk);
    }
  });

  test("keeps the newest disk id when an earlier disk's welcome arrives late", () => {
    const queue: Envelope[] = [];
    const disk = new MemoryDisk();
    const a = startVoter("a", new MemoryDisk(), queue);
    const first = startVoter("b", disk, queue);
    a.eligibility.isKnownTo(["b"]);
    for (let i = 0; i < 3; i++) {
      const { from, to, message } = queue.shift()!;
      (to === "a" ? a : first).eligibility.receive(from, message);
    }
    const welcome = queue.shift()!;
    expect(welcome.message.kind).toBe("welcome");
    disk.wipe();
    const second = startVoter("b", disk, queue);
    second.eligibility.isKnownTo(["a"]);
    deliver({ a, b: second }, queue);
    a.eligibility.receive("b", welcome.message);
    expect(a.eligibility.getDiskId("b")).toBe(second.file.disk);
  });

  test("never reverts to an earlier disk if messages are reordered or duplicated", () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = new Random(seed);
      const queue: Envelope[] = [];
      const sent: Envelope[] = [];
      const disk = new MemoryDisk();
      const b = startVoter("b", new MemoryDisk(), queue);
      let a = startVoter("a", disk, queue);
      const diskIds = [0, a.file.disk];
      let lastIndex = 0;
      for (let step = 0; step < 150; step++) {
        if (random.nextBelow(40) === 0) {
          disk.wipe();
          a = startVoter("a", disk, queue);
          diskIds.push(a.file.disk);
        }
        const isKnown = a.eligibility.isKnownTo(["b"]);
        sent.push(...queue.splice(0));
        // Prefer the newest message, since a handshake needs four consecutive messages.
        const age = random.nextBelow(random.nextBelow(3) === 0 ? sent.length : 1);
        const { from, to, message } = sent[sent.length - 1 - age]!;
        (to === "a" ? a : b).eligibility.receive(from, message);
        const currentIndex = diskIds.indexOf(b.eligibility.getDiskId("a"));
        expect(currentIndex, `seed ${seed}`).toBeGreaterThanOrEqual(lastIndex);
        if (isKnown) expect(currentIndex, `seed ${seed}`).toBe(diskIds.length - 1);
        lastIndex = currentIndex;
      }
    }
  });
});

describe("the voter file", () => {
  test("is treated as a new disk if any byte is changed or it is truncated", () => {
    const disk = new MemoryDisk();
    const { file } = startVoter("a", disk, []);
    file.recordDisk("b", 5);
    disk.kill();
    const intact = disk.mount().readFileSync(FILE);
    const broken = [
      ...Array.from(intact, (byte, index) => intact.map((b, i) => (i === index ? byte ^ 0x10 : b))),
      ...Array.from(intact, (_, length) => intact.slice(0, length)),
    ];
    for (const bytes of broken) {
      const copy = startVoter("a", new MemoryDisk(new Map([[FILE, bytes]])), []);
      expect(copy.file.isNew).toBe(true);
      expect(copy.file.disk).not.toBe(file.disk);
      expect(copy.file.getPeer("b")).toBeUndefined();
    }
    expect(startVoter("b", new MemoryDisk(new Map([[FILE, intact]])), []).file.isNew).toBe(true);
    const same = startVoter("a", new MemoryDisk(new Map([[FILE, intact]])), []).file;
    expect(same).toMatchObject({ isNew: false, disk: file.disk });
    expect(same.getPeer("b")).toMatchObject({ disk: 5, hadEarlierDisk: false });
  });

  test("is unchanged on a full disk, and unusable after any other failed write", () => {
    const disk = new MemoryDisk();
    const { file } = startVoter("a", disk, []);
    disk.capacityBytes = 10;
    expect(file.recordDisk("b", 5)).toBe(false);
    expect(file.getPeer("b")).toBeUndefined();
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    expect(file.recordDisk("b", 5)).toBe(true);
    expect(file.recordDisk("b", 6)).toBe(true);
    expect(file.getPeer("b")).toMatchObject({ disk: 6, hadEarlierDisk: true });
    for (let index = 1; ; index++) {
      const other = new MemoryDisk();
      const failing = startVoter("a", other, []).file;
      const before = other.operations;
      other.failAt(index);
      let isDone = false;
      try {
        failing.recordWelcome("b", 7, true);
        isDone = true;
      } catch (error) {
        expect(["ENGINE_IO", "ENGINE_READ_ONLY"]).toContain((error as { code: string }).code);
        expect(failing.isSound).toBe(false);
      }
      if (isDone) {
        expect(index).toBeGreaterThan(other.operations - before);
        break;
      }
    }
  });
});
