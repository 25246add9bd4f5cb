// Tests how an acceptor responds to each request, depending on its stored record. The electorate
// (the voters of a key) has a single voter, so the acceptor is always eligible to vote.
//
// A "peek" reads the record without making a promise. A request's `plan` is a hash of the voters
// that its sender assumes. A ballot's step is 0 in a prepare, and increases with each proposal.

import { describe, expect, test } from "vitest";
import { Acceptor, RecordTable, VoteRecord } from "../../../cluster/consensus/acceptor.ts";
import { Ballot, NO_BALLOT } from "../../../cluster/consensus/ballot.ts";
import { Electorate } from "../../../cluster/consensus/electorate.ts";
import { EMPTY_STATE } from "../../../cluster/consensus/register-state.ts";
import type { VoteAnswer, VoteRequest } from "../../../cluster/consensus/vote-messages.ts";
import { VoterEligibility, VoterFile } from "../../../cluster/consensus/voter-eligibility.ts";
import type { NodeProbes, Runtime } from "../../../cluster/runtime.ts";
import { toMapKey } from "../../../cluster/wire/bytes.ts";
import type { Engine } from "../../../engines/engine.ts";
import { EngineError } from "../../../engines/errors.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { Random } from "../../../workloads/random.ts";
import { fuzzMessages } from "../wire/damaged-messages.ts";

const key = new Uint8Array([7]);
const keyString = toMapKey(key);
const electorate = new Electorate({ voters: ["n1"] });
/** `openFrom` is the client's lowest unfinished request number. */
const createRequest = (number: number) => ({ id: { client: 1, number }, openFrom: number });
const state = EMPTY_STATE.withWrite(key, createRequest(1)).encode();
const otherState = EMPTY_STATE.withWrite(key, createRequest(2)).encode();
const createBallot = (counter: number, step: number) => new Ballot(counter, "n1", counter, step);

const probes: NodeProbes = { buggify: () => false, mark: () => {}, isPlanted: () => false };

/** An engine with a single key, whose puts complete only when the test resolves them. */
class ManualEngine {
  stored: Uint8Array | undefined;
  readonly pending: { resolve: () => void; reject: (error: unknown) => void }[] = [];

  /** Makes reads asynchronous, as in an engine that reads on another thread. */
  hasAsyncReads = false;

  get(): Uint8Array | undefined | Promise<Uint8Array | undefined> {
    const { stored } = this;
    return this.hasAsyncReads ? Promise.resolve(stored) : stored;
  }

  put(_key: Uint8Array, value: Uint8Array): Promise<void> {
    const { promise, resolve, reject } = Promise.withResolvers<void>();
    const store = (): void => {
      this.stored = value;
      resolve();
    };
    this.pending.push({ resolve: store, reject });
    return promise;
  }
}

function createAcceptor(record?: VoteRecord) {
  const engine = new ManualEngine();
  engine.stored = record?.encode();
  const answers: VoteAnswer[] = [];
  const errors: unknown[] = [];
  const watch = (work: Promise<unknown>): void => {
    work.catch((error) => errors.push(error));
  };
  const runtime = { nodeId: "n1", probes, random: new Random(1) } as unknown as Runtime;
  const records = new RecordTable(engine as unknown as Engine, watch, probes);
  const files = new MemoryDisk().mount();
  const random = new Random(1);
  const file = new VoterFile({ files, dir: "/voter", node: "n1", random, nowWallMs: 0 });
  const eligibility = new VoterEligibility({ runtime, file, send: () => {} });
  const acceptor = new Acceptor({
    runtime,
    records,
    eligibility,
    watch,
    getElectorate: () => electorate,
    answer: (_to, answer) => answers.push(answer),
    recover: () => {},
  });
  return { acceptor, engine, answers, errors, eligibility };
}

function createVoteRequest(
  kind: "peek" | "prepare" | "accept",
  ballot = NO_BALLOT,
  proposedState = state,
): VoteRequest {
  const request = { number: 1, plan: electorate.plan, key };
  if (kind === "peek") return { kind, ...request, wantsState: true };
  return kind === "accept"
    ? { kind, ...request, ballot, state: proposedState }
    : { kind, ...request, ballot };
}

const settle = async (): Promise<void> => {
  for (let i = 0; i < 20; i++) await Promise.resolve();
};

const emptyRecord = new VoteRecord(NO_BALLOT, NO_BALLOT, undefined);
const promised = new VoteRecord(createBallot(5, 0), NO_BALLOT, undefined);
const accepted = new VoteRecord(createBallot(5, 1), createBallot(5, 1), state);
const promisedHigher = new VoteRecord(createBallot(8, 0), createBallot(5, 1), state);

describe("an acceptor", () => {
  type Row = [
    title: string,
    before: VoteRecord | undefined,
    request: VoteRequest,
    after: VoteRecord | "refused",
  ];
  const rows: Row[] = [
    [
      "promises the first ballot",
      undefined,
      createVoteRequest("prepare", createBallot(5, 0)),
      promised,
    ],
    [
      "promises a higher ballot",
      accepted,
      createVoteRequest("prepare", createBallot(8, 0)),
      promisedHigher,
    ],
    [
      "repeats a promise for the same ballot",
      promised,
      createVoteRequest("prepare", createBallot(5, 0)),
      promised,
    ],
    [
      "refuses to promise a lower ballot",
      promisedHigher,
      createVoteRequest("prepare", createBallot(7, 0)),
      "refused",
    ],
    [
      "accepts the ballot that it promised",
      promised,
      createVoteRequest("accept", createBallot(5, 1)),
      accepted,
    ],
    [
      "accepts a higher ballot without a prepare",
      undefined,
      createVoteRequest("accept", createBallot(5, 1)),
      accepted,
    ],
    [
      "accepts the same proposal again",
      accepted,
      createVoteRequest("accept", createBallot(5, 1)),
      accepted,
    ],
    [
      "accepts the next step of a ballot",
      accepted,
      createVoteRequest("accept", createBallot(5, 2), otherState),
      new VoteRecord(createBallot(5, 2), createBallot(5, 2), otherState),
    ],
    [
      "refuses to accept a ballot below its promise",
      promisedHigher,
      createVoteRequest("accept", createBallot(7, 1)),
      "refused",
    ],
    [
      "refuses an earlier step of the accepted ballot",
      accepted,
      createVoteRequest("prepare", createBallot(5, 0)),
      "refused",
    ],
    [
      "responds to a peek with an empty record if it has none",
      undefined,
      createVoteRequest("peek"),
      emptyRecord,
    ],
    [
      "responds to a peek with its record",
      promisedHigher,
      createVoteRequest("peek"),
      promisedHigher,
    ],
  ];
  test.each(rows)("%s", async (_, before, item, after) => {
    const { acceptor, engine, answers } = createAcceptor(before);
    acceptor.receive("n2", item);
    const wrote = engine.pending.length > 0;
    expect(answers).toHaveLength(wrote ? 0 : 1);
    for (const { resolve } of engine.pending) resolve();
    await settle();
    const answer = answers[0]!;
    if (after === "refused") {
      expect(answer).toMatchObject({ outcome: "refused", promised: before!.promised });
      expect(engine.stored).toEqual(before!.encode());
      return;
    }
    expect(answer).toMatchObject({ outcome: "done", ...after });
    expect(answers).toHaveLength(1);
    if (item.kind !== "peek") expect(engine.stored).toEqual(after.encode());
  });

  test("does not respond to any node until the record is durable", async () => {
    const { acceptor, engine, answers } = createAcceptor();
    acceptor.receive("n2", createVoteRequest("accept", createBallot(5, 1)));
    acceptor.receive("n3", createVoteRequest("peek"));
    acceptor.receive("n2", createVoteRequest("accept", createBallot(5, 1)));
    await settle();
    expect(engine.pending).toHaveLength(1);
    expect(answers).toEqual([]);
    engine.pending[0]!.resolve();
    await settle();
    expect(answers.map(({ accepted: item }) => item)).toEqual([
      createBallot(5, 1),
      createBallot(5, 1),
      createBallot(5, 1),
    ]);
  });

  test("keeps voting after a full disk, but stops for good after an I/O error", async () => {
    const { acceptor, engine, answers, errors } = createAcceptor();
    acceptor.receive("n2", createVoteRequest("prepare", createBallot(5, 0)));
    engine.pending[0]!.reject(new EngineError("ENGINE_NO_SPACE", "full"));
    await settle();
    expect(answers.at(-1)?.outcome).toBe("noVote");
    acceptor.receive("n2", createVoteRequest("prepare", createBallot(5, 0)));
    engine.pending[1]!.resolve();
    await settle();
    expect(answers.at(-1)?.outcome).toBe("done");
    expect(errors).toEqual([]);
    acceptor.receive("n2", createVoteRequest("prepare", createBallot(6, 0)));
    engine.pending[2]!.reject(new EngineError("ENGINE_IO", "gone"));
    await settle();
    acceptor.receive("n2", createVoteRequest("peek"));
    expect(answers.map(({ outcome }) => outcome)).toEqual([
      ...["noVote", "done", "noVote", "noVote"],
    ]);
    expect(errors).toMatchObject([{ code: "ENGINE_IO" }]);
  });

  test("processes the requests for a key in order if reads are asynchronous", async () => {
    const { acceptor, engine, answers } = createAcceptor(promised);
    engine.hasAsyncReads = true;
    acceptor.receive("n2", createVoteRequest("prepare", createBallot(8, 0)));
    acceptor.receive("n3", createVoteRequest("accept", createBallot(5, 1)));
    acceptor.receive("n2", createVoteRequest("accept", createBallot(8, 1), otherState));
    expect(acceptor.tryReadSync(keyString, key)).toBeUndefined();
    await settle();
    for (const { resolve } of engine.pending) resolve();
    await settle();
    expect(engine.pending).toHaveLength(2);
    expect(engine.stored).toEqual(
      new VoteRecord(createBallot(8, 1), createBallot(8, 1), otherState).encode(),
    );
    expect(answers.map(({ outcome }) => outcome).sort()).toEqual(["done", "done", "refused"]);
    expect(await acceptor.hasDurableRecord(keyString, key)).toBe(true);
  });

  test("abstains if the request assumes other voters, or its record is damaged", () => {
    const { acceptor, engine, answers } = createAcceptor(accepted);
    acceptor.receive("n2", { ...createVoteRequest("peek"), plan: electorate.plan + 1 });
    engine.stored = new Uint8Array([1, 0, 0, 0]);
    acceptor.receive("n2", createVoteRequest("peek"));
    expect(answers.map(({ outcome }) => outcome)).toEqual(["noVote", "noVote"]);
    expect(acceptor.tryReadSync(keyString, key)).toBeUndefined();
  });
});

test("a damaged vote record is rejected, or decodes as another valid record", () => {
  const records = [
    new VoteRecord(createBallot(2, 0), NO_BALLOT, undefined),
    new VoteRecord(createBallot(2, 1), createBallot(2, 0), state),
    new VoteRecord(createBallot(300, 0), createBallot(300, 0), otherState),
  ];
  fuzzMessages(records, (item) => item.encode(), VoteRecord.decode, "ENGINE_CORRUPTION");
});
