// A poll sends one request to all voters of a key, and collects their responses. Tests which
// responses form a quorum, when a poll resends its request, and when a prepared ballot lets a
// proposer skip the prepare phase.
//
// The "plan" is the current set of voters, or its hash. A "roll" is a hash of the voters' disk ids
// as the responder knows them. A "peek" reads a voter's record without making a promise.

import { describe, expect, test } from "vitest";
import { VoteRecord } from "../../../cluster/consensus/acceptor.ts";
import { Ballot, NO_BALLOT } from "../../../cluster/consensus/ballot.ts";
import { Electorate } from "../../../cluster/consensus/electorate.ts";
import { type Poll, Polls } from "../../../cluster/consensus/poll.ts";
import { PreparedBallots } from "../../../cluster/consensus/proposal.ts";
import { EMPTY_STATE } from "../../../cluster/consensus/register-state.ts";
import {
  createVoteAnswer,
  decodeVoteMessage,
  type VoteAnswer,
} from "../../../cluster/consensus/vote-messages.ts";
import type { NodeProbes, Runtime } from "../../../cluster/runtime.ts";
import { Random } from "../../../workloads/random.ts";

const probes: NodeProbes = { buggify: () => false, mark: () => {}, isPlanted: () => false };
const createBallot = (counter: number) => new Ballot(counter, "n1", counter, 1);
const state = EMPTY_STATE.encode();

function startPoll(electorate = new Electorate({ voters: ["n1", "n2", "n3"] })) {
  const sent: string[] = [];
  const timers: (() => void)[] = [];
  const events: string[] = [];
  const plan = { now: electorate };
  const runtime = {
    nodeId: "n1",
    probes,
    random: new Random(1),
    timers: {
      after: (_ms: number, callback: () => void) => {
        timers.push(callback);
        return () => timers.splice(timers.indexOf(callback), 1);
      },
    },
  } as unknown as Runtime;
  const polls = new Polls({
    runtime,
    getElectorate: () => plan.now,
    deliverLocally: () => sent.push("n1"),
    send: (to, payload) => {
      expect(decodeVoteMessage(payload).kind).toBe("peek");
      sent.push(to);
    },
  });
  const listener = {
    onResponse: () => events.push("answer"),
    onResend: () => events.push("round"),
    onPlanChange: () => events.push("plan"),
  };
  const request = { kind: "peek", key: new Uint8Array([1]), wantsState: false } as const;
  const poll = polls.begin({ electorate, request }, listener);
  poll.start();
  return { poll, polls, sent, timers, events, plan };
}

function createVote(
  poll: Poll,
  roll: number,
  accepted = NO_BALLOT,
  promised = accepted,
): VoteAnswer {
  const reportedState = accepted.counter === 0 ? undefined : state;
  return createVoteAnswer(poll, "done", { roll, promised, accepted, state: reportedState });
}

describe("a poll", () => {
  test("has a quorum when a majority responds with the same disk hash (roll)", () => {
    const { poll } = startPoll();
    poll.handleResponse("n1", createVote(poll, 5));
    poll.handleResponse("n2", createVote(poll, 6));
    expect(poll.findQuorum()).toBe(0);
    poll.handleResponse("n3", createVote(poll, 6));
    expect(poll.findQuorum()).toBe(0b110);
    expect(poll.findAgreeing(5)).toBe(0b001);
  });

  test("counts only each member's newest response, and ignores non-members", () => {
    const { poll } = startPoll();
    poll.handleResponse("n1", createVote(poll, 5));
    poll.handleResponse("n1", createVote(poll, 5));
    poll.handleResponse("n9", createVote(poll, 5));
    expect(poll.findQuorum()).toBe(0);
    poll.handleResponse("n2", createVote(poll, 5));
    expect(poll.findQuorum()).toBe(0b011);
    poll.handleResponse("n2", createVoteAnswer(poll, "noVote"));
    expect(poll.findQuorum()).toBe(0);
  });

  test("has a quorum at a ballot only if it was accepted with no higher promise", () => {
    const { poll } = startPoll();
    poll.handleResponse("n1", createVote(poll, 5, createBallot(3)));
    poll.handleResponse("n2", createVote(poll, 5, createBallot(3), createBallot(4)));
    expect(poll.findQuorum()).toBe(0b011);
    expect(poll.findQuorum(createBallot(3))).toBe(0);
    expect(poll.findHighestPromise(0b011)).toEqual(createBallot(4));
    expect(poll.highestCounter).toBe(4);
    poll.handleResponse("n3", createVote(poll, 5, createBallot(3)));
    expect(poll.findQuorum(createBallot(3))).toBe(0b101);
    poll.handleResponse("n3", createVote(poll, 6, createBallot(3)));
    expect(poll.findQuorum(createBallot(3))).toBe(0);
    expect(poll.findNewestAccepted(0b011).accepted).toEqual(createBallot(3));
  });

  test("is rejected once refusals make a majority impossible", () => {
    const { poll } = startPoll();
    const refused = createVoteAnswer(poll, "refused", { promised: createBallot(9) });
    poll.handleResponse("n1", refused);
    expect(poll.isRejected).toBe(false);
    poll.handleResponse("n3", refused);
    expect(poll.isRejected).toBe(true);
    expect(poll.highestCounter).toBe(9);
  });

  test("resends to voters that did not vote, and to all voters if the votes disagree", () => {
    const { poll, polls, sent, timers, events } = startPoll();
    expect(sent.splice(0)).toEqual(["n2", "n3", "n1"]);
    polls.handleResponse("n1", createVote(poll, 5));
    polls.handleResponse("n2", createVoteAnswer(poll, "noVote"));
    polls.handleResponse("n3", createVoteAnswer({ number: poll.number + 1 }, "done"));
    timers.shift()!();
    expect(sent.splice(0)).toEqual(["n2", "n3"]);
    polls.handleResponse("n2", createVote(poll, 6));
    polls.handleResponse("n3", createVote(poll, 7));
    timers.shift()!();
    expect(sent.splice(0)).toEqual(["n2", "n3", "n1"]);
    poll.end();
    polls.handleResponse("n1", createVote(poll, 7));
    expect(timers).toEqual([]);
    expect(events).toEqual(["answer", "answer", "round", "answer", "answer", "round"]);
  });

  test("reports a plan change instead of resending", () => {
    const { sent, timers, events, plan } = startPoll();
    sent.length = 0;
    plan.now = new Electorate({ voters: ["n1", "n2", "n4"] });
    timers.shift()!();
    expect(events).toEqual(["plan"]);
    expect(sent).toEqual([]);
  });
});

describe("a cached prepared ballot", () => {
  const ownBallot = createBallot(3);
  const currentRecord = new VoteRecord(ownBallot, ownBallot, state);
  test.each([
    ["can be used once", 7, currentRecord, ownBallot],
    ["is invalid under a different plan", 8, currentRecord, undefined],
    [
      "is invalidated by a higher promise",
      7,
      new VoteRecord(createBallot(4), ownBallot, state),
      undefined,
    ],
    [
      "is invalidated by a later accepted state",
      7,
      new VoteRecord(createBallot(4), createBallot(4), state),
      undefined,
    ],
    ["is unusable without the local record", 7, undefined, undefined],
  ])("%s", (_, plan, record, expected) => {
    const prepared = new PreparedBallots();
    prepared.store("k", ownBallot, 7);
    expect(prepared.take("l", 7, currentRecord)).toBeUndefined();
    expect(prepared.take("k", plan, record)).toEqual(expected);
    expect(prepared.take("k", 7, currentRecord)).toBeUndefined();
  });

  test("is evicted after 4096 newer entries", () => {
    const prepared = new PreparedBallots();
    for (let i = 0; i < 4097; i++) prepared.store(`k${i}`, ownBallot, 7);
    expect(prepared.take("k0", 7, currentRecord)).toBeUndefined();
    expect(prepared.take("k1", 7, currentRecord)).toEqual(ownBallot);
    expect(prepared.take("k4096", 7, currentRecord)).toEqual(ownBallot);
  });
});
