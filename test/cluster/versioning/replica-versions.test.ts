// Scenarios with a known result in which a replica loses data, from riak_test (kv679_dataloss,
// kv679_dataloss_fb2). Each runs with and without actor epochs.

import { describe, expect, it } from "vitest";
import { ActorEpochs } from "../../../cluster/versioning/actor-epochs.ts";
import type { Context } from "../../../cluster/versioning/codec.ts";
import { VersioningError } from "../../../cluster/versioning/errors.ts";
import { createPolicy, type PolicyName } from "../../../cluster/versioning/policy.ts";
import {
  type CoordinateResult,
  ReplicaVersions,
} from "../../../cluster/versioning/replica-versions.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { decodeVersionText } from "./notation.ts";

/**
 * Whether a replica starts a new actor epoch (a new identity in version vectors) after it may have
 * lost data.
 */
type EpochMode = "on" | "off";

const encoder = new TextEncoder();
let requests = 0;

/** A replica of one key. */
class Replica {
  readonly node: string;
  readonly #disk = new MemoryDisk();
  readonly #mode: EpochMode;
  readonly #policy: PolicyName;
  #incarnation = 0;
  versions: ReplicaVersions;
  record: Uint8Array | undefined;

  constructor(node: string, mode: EpochMode = "on", policy: PolicyName = "dvv") {
    this.node = node;
    this.#mode = mode;
    this.#policy = policy;
    this.versions = this.#start();
  }

  #start(): ReplicaVersions {
    const epochs = new ActorEpochs({
      files: this.#disk.mount(),
      dir: "/epochs",
      node: this.node,
      random: new Random(11).split(this.node).split(this.#incarnation++),
      nowWallMs: 1000,
    });
    const policy = createPolicy(this.#policy);
    return new ReplicaVersions({ policy, epochs, mode: this.#mode });
  }

  /** Crashes and restarts. The engine rolls back to `record`, or by default loses nothing. */
  crash(record: Uint8Array | undefined = this.record): void {
    this.#disk.losePower();
    this.record = record;
    this.versions = this.#start();
  }

  wipe(): void {
    this.#disk.wipe();
    this.record = undefined;
    this.versions = this.#start();
  }

  coordinate(value: string, context?: Context, number = ++requests): CoordinateResult {
    const result = this.versions.coordinate(this.record, {
      value: encoder.encode(value),
      ...(context === undefined ? {} : { context }),
      request: { client: 1, number },
      nowWallMs: 1000,
    });
    if (result.outcome !== "refused") this.record = result.record;
    return result;
  }

  /** Sends this replica's versions to `other`, which merges them. */
  sendTo(other: Replica): { readonly hadLostEvents: boolean; readonly isChanged: boolean } {
    const result = other.versions.apply(
      other.record,
      this.versions.extractVersions(this.record!),
      1000,
    );
    other.record = result.record;
    return result;
  }

  siblings(): string[] {
    return this.versions.read(this.record!).siblings.map(decodeVersionText).sort();
  }

  context(): Context {
    return this.versions.read(this.record!).context;
  }
}

function exchangeAll(replicas: readonly Replica[]): void {
  for (let round = 0; round < 2; round++) {
    for (const from of replicas) {
      for (const to of replicas) if (from !== to && from.record !== undefined) from.sendTo(to);
    }
  }
}

describe("a coordinator that lost its data", () => {
  const run = (mode: EpochMode) => {
    const a = new Replica("a", mode);
    const b = new Replica("b", mode);
    const c = new Replica("c", mode);
    for (const name of ["phil", "bob"]) {
      a.coordinate(name);
      a.sendTo(b);
      a.sendTo(c);
    }
    a.wipe();
    a.coordinate("jon");
    exchangeAll([a, b, c]);
    const results = [a, b, c].map((replica) => replica.siblings());
    expect(new Set(results.map((names) => names.join())).size).toBe(1);
    return results[0]!;
  };

  it("loses no write with epochs", () => {
    expect(run("on")).toEqual(["bob", "jon", "phil"]);
  });

  it("loses a write without epochs, because it reuses the counter of an older one", () => {
    expect(run("off")).toEqual(["bob", "phil"]);
  });
});

describe("a replica that lost a key and then receives a replicated write", () => {
  // p1 and p2 are primaries, and f1 to f3 are fallbacks. The handoffs arrive in such an order that
  // p1 learns of one of its old writes, but not of all of them.
  const run = (mode: EpochMode) => {
    const p1 = new Replica("p1", mode);
    const p2 = new Replica("p2", mode);
    const [f1, f2, f3] = ["f1", "f2", "f3"].map((name) => new Replica(name, mode)) as [
      Replica,
      Replica,
      Replica,
    ];
    p1.coordinate("v1");
    p1.sendTo(f1);
    p1.coordinate("v2", p1.context());
    p1.coordinate("v3", p1.context());
    p1.sendTo(f2);
    p2.coordinate("w1");
    p2.sendTo(f3);
    // The local read on p1 fails, so p1 has only the versions that f3 hands off.
    p1.record = undefined;
    f3.sendTo(p1);
    f1.sendTo(p2);
    // A client reads the context {p1: 1, p2: 1} from p2, and writes to p1.
    p1.coordinate("acknowledged", p2.context());
    p1.sendTo(p2);
    f2.sendTo(p2);
    exchangeAll([p1, p2]);
    expect(p1.siblings()).toEqual(p2.siblings());
    return p1.siblings();
  };

  it("begins a new epoch, and the next write survives", () => {
    expect(run("on")).toEqual(["acknowledged", "v3"]);
  });

  it("loses the next write without epochs", () => {
    expect(run("off")).toEqual(["v3"]);
  });
});

describe("a replica whose engine rolled back", () => {
  const prepareRollback = (mode: EpochMode) => {
    const a = new Replica("a", mode);
    const b = new Replica("b", mode);
    a.coordinate("v1");
    const old = a.record;
    a.coordinate("v2", a.context());
    a.sendTo(b);
    return { a, b, old };
  };

  it("writes under a new epoch after a crash", () => {
    const { a, b, old } = prepareRollback("on");
    a.crash(old);
    expect(a.coordinate("v3")).toMatchObject({ usedNewEpoch: true });
    exchangeAll([a, b]);
    expect(b.siblings()).toEqual(["v2", "v3"]);
  });

  it("writes under a new epoch after the engine failed to store a write", () => {
    const a = new Replica("a");
    const b = new Replica("b");
    a.coordinate("v1");
    const kept = a.record;
    // The write was visible before it failed, and another replica read it.
    a.coordinate("v2");
    a.sendTo(b);
    a.versions.abandon(a.record!);
    a.record = kept;
    expect(a.coordinate("v3")).toMatchObject({ usedNewEpoch: true });
    exchangeAll([a, b]);
    expect(b.siblings()).toEqual(["v1", "v2", "v3"]);
  });

  it("loses a write after a crash without epochs", () => {
    const { a, b, old } = prepareRollback("off");
    a.crash(old);
    a.coordinate("v3");
    exchangeAll([a, b]);
    expect(b.siblings()).not.toContain("v3");
  });

  it("detects the rollback when another replica has seen more of its events", () => {
    const { a, b, old } = prepareRollback("on");
    a.record = old;
    expect(b.sendTo(a)).toMatchObject({ hadLostEvents: true, isChanged: true });
    expect(b.sendTo(a)).toMatchObject({ hadLostEvents: false, isChanged: false });
    const { usedNewEpoch } = a.coordinate("v3") as { usedNewEpoch: boolean };
    expect(usedNewEpoch).toBe(true);
  });

  it("detects the rollback when a client has seen more of its events", () => {
    const { a, b, old } = prepareRollback("on");
    const context = b.context();
    a.record = old;
    expect(a.coordinate("v3", context)).toMatchObject({ usedNewEpoch: true });
    exchangeAll([a, b]);
    expect(b.siblings()).toEqual(["v3"]);
  });
});

describe("ReplicaVersions", () => {
  it("allocates one epoch for a key, and keeps using it", () => {
    const a = new Replica("a");
    const first = a.coordinate("v1");
    const second = a.coordinate("v2", a.context());
    expect(first).toMatchObject({ usedNewEpoch: true });
    expect(second).toMatchObject({ usedNewEpoch: false });
    expect(a.context()).toMatchObject({ entries: [{ node: "a", counter: 2 }] });
  });

  it("does not send its local epoch to other replicas", () => {
    const a = new Replica("a");
    const b = new Replica("b");
    a.coordinate("v1");
    a.sendTo(b);
    expect(b.versions.extractVersions(b.record!)).toEqual(a.versions.extractVersions(a.record!));
    expect(b.coordinate("v2", b.context())).toMatchObject({ usedNewEpoch: true });
    expect(b.context()).toMatchObject({ entries: [{ node: "a" }, { node: "b" }] });
  });

  it.each(["dvv", "vector-clock", "lww"] as const)(
    "%s: a retry counts as the same write",
    (policy) => {
      const a = new Replica("a", "on", policy);
      const b = new Replica("b", "on", policy);
      a.coordinate("v", undefined, 77_001);
      const record = a.record;
      expect(a.coordinate("v", undefined, 77_001)).toMatchObject({ outcome: "duplicate" });
      expect(a.record).toBe(record);
      b.coordinate("v", undefined, 77_001);
      exchangeAll([a, b]);
      expect(a.siblings()).toEqual(["v"]);
      expect(b.siblings()).toEqual(["v"]);
    },
  );

  it("rejects corrupted bytes, and changes nothing", () => {
    const a = new Replica("a");
    const b = new Replica("b");
    a.coordinate("v1");
    b.coordinate("w1");
    const sent = b.versions.extractVersions(b.record!);
    for (let length = 0; length < sent.length; length++) {
      expect(() => a.versions.apply(a.record, sent.slice(0, length), 0)).toThrow(VersioningError);
    }
    expect(() => a.versions.read(new Uint8Array(0))).toThrow(VersioningError);
    expect(a.siblings()).toEqual(["v1"]);
  });
});
