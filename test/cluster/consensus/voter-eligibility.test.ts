// Tests the handshake by which voters register their disks with each other, also with delayed
// messages, and the voter file that stores the result.

import { describe, expect, test } from "vitest";
import { Electorate } from "../../../cluster/consensus/electorate.ts";
import type { DiskMessage } from "../../../cluster/consensus/vote-messages.ts";
import { VoterEligibility, VoterFile } from "../../../cluster/consensus/voter-eligibility.ts";
import type { NodeId, NodeProbes, Runtime } from "../../../cluster/runtime.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";

const FILE = "/voter/VOTER";
const probes: NodeProbes = { buggify: () => false, mark: () => {}, isPlanted: () => false };
const timers = { after: () => () => {} };

interface Letter {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: DiskMessage;
}

let seeds = 0;

/** Starts a node on a disk. The messages that it sends are appended to `queue`. */
function live(node: NodeId, disk: MemoryDisk, letters: Letter[]) {
  const random = new Random(++seeds);
  const file = new VoterFile({
    files: disk.mount(),
    dir: "/voter",
    node,
    random,
    nowWallMs: seeds,
  });
  const runtime = { nodeId: node, probes, timers, random } as unknown as Runtime;
  const standing = new VoterEligibility({
    runtime,
    file,
    send: (to, message) => letters.push({ from: node, to, message }),
  });
  return { file, standing };
}

type Life = ReturnType<typeof live>;

/** Delivers all queued messages, and the responses that they cause, to the running nodes. */
function deliver(lives: Record<NodeId, Life>, letters: Letter[], kept: Letter[] = []): void {
  for (let letter = letters.shift(); letter !== undefined; letter = letters.shift()) {
    kept.push(letter);
    lives[letter.to]?.standing.receive(letter.from, letter.message);
  }
}

describe("the disk handshake", () => {
  test("completes in two round trips, and its result survives a restart", () => {
    const letters: Letter[] = [];
    const disks = { a: new MemoryDisk(), b: new MemoryDisk() };
    const lives = { a: live("a", disks.a, letters), b: live("b", disks.b, letters) };
    const kept: Letter[] = [];
    expect(lives.a.standing.isKnownTo(["a", "b"])).toBe(false);
    deliver(lives, letters, kept);
    expect(kept.map(({ message }) => message.kind)).toEqual([
      "hello",
      "challenge",
      "join",
      "welcome",
    ]);
    expect(lives.a.standing.isKnownTo(["a", "b"])).toBe(true);
    expect(lives.a.file).toMatchObject({ isNew: true, isSuccessor: false });
    expect(lives.a.standing.getDiskId("b")).toBe(lives.b.file.disk);
    expect(lives.b.standing.getDiskId("a")).toBe(lives.a.file.disk);
    const { disk } = lives.a.file;
    disks.a.losePower();
    lives.a = live("a", disks.a, letters);
    expect(lives.a.file).toMatchObject({ isNew: false, disk });
    expect(lives.a.standing.isKnownTo(["a", "b"])).toBe(true);
    expect(letters).toEqual([]);
  });

  test("completes even if a repeated hello arrives before the response", () => {
    const letters: Letter[] = [];
    const [a, b] = [live("a", new MemoryDisk(), letters), live("b", new MemoryDisk(), letters)];
    a.standing.isKnownTo(["b"]);
    const hello = letters.shift()!.message;
    b.standing.receive("a", hello);
    const first = letters.shift()!.message;
    b.standing.receive("a", hello);
    letters.length = 0;
    a.standing.receive("b", first);
    deliver({ a, b }, letters);
    expect(a.standing.isKnownTo(["b"])).toBe(true);
  });

  test("marks a replacement disk, which trusts no missing record before recovery", () => {
    const letters: Letter[] = [];
    const disks = { a: new MemoryDisk(), b: new MemoryDisk(), c: new MemoryDisk() };
    const nodes = ["a", "b", "c"] as const;
    const lives = {
      a: live("a", disks.a, letters),
      b: live("b", disks.b, letters),
      c: live("c", disks.c, letters),
    };
    for (const node of nodes) {
      lives[node].standing.isKnownTo(nodes);
      deliver(lives, letters);
    }
    const electorate = new Electorate({ voters: nodes });
    const roll = electorate.computeRoll(lives.b.standing);
    expect(electorate.computeRoll(lives.a.standing)).toBe(roll);
    expect(lives.a.standing.canTrustAbsence(electorate)).toBe(true);
    disks.a.wipe();
    lives.a = live("a", disks.a, letters);
    lives.a.standing.isKnownTo(nodes);
    deliver(lives, letters);
    expect(lives.a.file.isSuccessor).toBe(true);
    for (const node of nodes) expect(electorate.computeRoll(lives[node].standing)).not.toBe(roll);
    expect(electorate.computeRoll(lives.a.standing)).toBe(electorate.computeRoll(lives.c.standing));
    expect(lives.a.standing.canTrustAbsence(electorate)).toBe(false);
    expect(lives.b.standing.isComplete(nodes)).toBe(true);
    expect(lives.a.standing.isComplete(nodes)).toBe(false);
    lives.a.file.recordWalked("b");
    expect(lives.a.standing.canTrustAbsence(electorate)).toBe(false);
    lives.a.file.recordWalked("c");
    expect(lives.a.standing.canTrustAbsence(electorate)).toBe(true);
    expect(lives.a.standing.isComplete(nodes)).toBe(true);
  });

  test("is not undone by delayed messages from an earlier disk", () => {
    const letters: Letter[] = [];
    const late: Letter[] = [];
    const disk = new MemoryDisk();
    const b = live("b", new MemoryDisk(), letters);
    const first = live("a", disk, letters);
    first.standing.isKnownTo(["b"]);
    deliver({ a: first, b }, letters, late);
    disk.wipe();
    const second = live("a", disk, letters);
    second.standing.isKnownTo(["b"]);
    deliver({ a: second, b }, letters);
    for (const letter of late) {
      letters.push(letter);
      deliver({ a: second, b }, letters);
      expect(b.standing.getDiskId("a")).toBe(second.file.disk);
    }
  });

  test("keeps the newest disk id when an earlier disk's welcome arrives late", () => {
    const letters: Letter[] = [];
    const disk = new MemoryDisk();
    const a = live("a", new MemoryDisk(), letters);
    const first = live("b", disk, letters);
    a.standing.isKnownTo(["b"]);
    for (let i = 0; i < 3; i++) {
      const { from, to, message } = letters.shift()!;
      (to === "a" ? a : first).standing.receive(from, message);
    }
    const welcome = letters.shift()!;
    expect(welcome.message.kind).toBe("welcome");
    disk.wipe();
    const second = live("b", disk, letters);
    second.standing.isKnownTo(["a"]);
    deliver({ a, b: second }, letters);
    a.standing.receive("b", welcome.message);
    expect(a.standing.getDiskId("b")).toBe(second.file.disk);
  });

  test("never reverts to an earlier disk if messages are reordered or duplicated", () => {
    for (let seed = 1; seed <= 60; seed++) {
      const random = new Random(seed);
      const letters: Letter[] = [];
      const all: Letter[] = [];
      const disk = new MemoryDisk();
      const b = live("b", new MemoryDisk(), letters);
      let a = live("a", disk, letters);
      const order = [0, a.file.disk];
      let place = 0;
      for (let step = 0; step < 150; step++) {
        if (random.nextBelow(40) === 0) {
          disk.wipe();
          a = live("a", disk, letters);
          order.push(a.file.disk);
        }
        const isKnown = a.standing.isKnownTo(["b"]);
        all.push(...letters.splice(0));
        // Prefer the newest message, since a handshake needs four consecutive messages.
        const back = random.nextBelow(random.nextBelow(3) === 0 ? all.length : 1);
        const { from, to, message } = all[all.length - 1 - back]!;
        (to === "a" ? a : b).standing.receive(from, message);
        const now = order.indexOf(b.standing.getDiskId("a"));
        expect(now, `seed ${seed}`).toBeGreaterThanOrEqual(place);
        if (isKnown) expect(now, `seed ${seed}`).toBe(order.length - 1);
        place = now;
      }
    }
  });
});

describe("the voter file", () => {
  test("is treated as a new disk if any byte is changed or it is truncated", () => {
    const disk = new MemoryDisk();
    const { file } = live("a", disk, []);
    file.recordDisk("b", 5);
    disk.kill();
    const sound = disk.mount().readFileSync(FILE);
    const broken = [
      ...Array.from(sound, (byte, at) => sound.map((b, i) => (i === at ? byte ^ 0x10 : b))),
      ...Array.from(sound, (_, length) => sound.slice(0, length)),
    ];
    for (const bytes of broken) {
      const copy = live("a", new MemoryDisk(new Map([[FILE, bytes]])), []);
      expect(copy.file.isNew).toBe(true);
      expect(copy.file.disk).not.toBe(file.disk);
      expect(copy.file.getPeer("b")).toBeUndefined();
    }
    expect(live("b", new MemoryDisk(new Map([[FILE, sound]])), []).file.isNew).toBe(true);
    const same = live("a", new MemoryDisk(new Map([[FILE, sound]])), []).file;
    expect(same).toMatchObject({ isNew: false, disk: file.disk });
    expect(same.getPeer("b")).toMatchObject({ disk: 5, hadEarlierDisk: false });
  });

  test("is unchanged on a full disk, and unusable after any other failed write", () => {
    const disk = new MemoryDisk();
    const { file } = live("a", disk, []);
    disk.capacityBytes = 10;
    expect(file.recordDisk("b", 5)).toBe(false);
    expect(file.getPeer("b")).toBeUndefined();
    disk.capacityBytes = Number.POSITIVE_INFINITY;
    expect(file.recordDisk("b", 5)).toBe(true);
    expect(file.recordDisk("b", 6)).toBe(true);
    expect(file.getPeer("b")).toMatchObject({ disk: 6, hadEarlierDisk: true });
    for (let at = 1; ; at++) {
      const other = new MemoryDisk();
      const failing = live("a", other, []).file;
      const before = other.operations;
      other.failAt(at);
      let isDone = false;
      try {
        failing.recordWelcome("b", 7, true);
        isDone = true;
      } catch (error) {
        expect(["ENGINE_IO", "ENGINE_READ_ONLY"]).toContain((error as { code: string }).code);
        expect(failing.isSound).toBe(false);
      }
      if (isDone) {
        expect(at).toBeGreaterThan(other.operations - before);
        break;
      }
    }
  });
});
