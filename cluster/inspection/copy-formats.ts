// Decodes, orders and describes the copies of a key, for each way to handle conflicts.

import { VoteRecord } from "../consensus/acceptor.ts";
import { type Ballot, compareBallots, NO_BALLOT } from "../consensus/ballot.ts";
import { RegisterState } from "../consensus/register-state.ts";
import type { Keyspace } from "../keyspace.ts";
import { computeContext, formatContext } from "../versioning/codec.ts";
import {
  compareSets,
  type Dot,
  type DvvSet,
  EMPTY_SET,
  listSiblings,
  type Order,
  toOrder,
  VersionState,
} from "../versioning/dvv-set.ts";
import { createPolicy, type PolicyName } from "../versioning/policy.ts";

interface CopyDescription {
  readonly clock: string;
  /** A tombstone has no value. */
  readonly versions: readonly { readonly clock: string; readonly value: Uint8Array | undefined }[];
  readonly context: string | null;
}

/** All functions take the `record` of a `KeyCopy`. */
export interface CopyFormat {
  compare(a: Uint8Array, b: Uint8Array): Order;
  /** Describes the merge of `records`. `all` has the records whose clocks are shown beside it. */
  describe(records: readonly Uint8Array[], all: readonly Uint8Array[]): CopyDescription;
}

export function createCopyFormat({ conflicts, requestMemory }: Keyspace): CopyFormat {
  return conflicts === "linearizable" ? VOTE_FORMAT : createSetFormat(conflicts, requestMemory);
}

function createSetFormat(name: PolicyName, requestMemory: number): CopyFormat {
  const policy = createPolicy(name, { requestMemory });
  const decode = (record: Uint8Array) => (record.length === 0 ? EMPTY_SET : policy.decode(record));
  return {
    compare(a, b) {
      const x = decode(a);
      const y = decode(b);
      if (name !== "lww") return compareSets(x, y);
      // Concurrent writes do not conflict here: the copy whose version loses the merge is behind.
      const winner = listLiveVersions(policy.merge(x, y))[0]?.dot;
      const loses = (set: DvvSet): boolean =>
        JSON.stringify(listLiveVersions(set)[0]?.dot) !== JSON.stringify(winner);
      return toOrder(loses(y), loses(x));
    },
    describe(records, all) {
      const set = records.map(decode).reduce((a, b) => policy.merge(a, b), EMPTY_SET);
      if (set.entries.length === 0) return { clock: "", versions: [], context: null };
      const actors = all.flatMap((record) => decode(record).entries);
      const format = (dot: Dot): string => formatDot(dot, actors);
      const context = computeContext(set);
      const versions = listLiveVersions(set).map(({ dot, version }) => {
        const value = version.state === VersionState.value ? version.value() : undefined;
        return { clock: format(dot), value };
      });
      const clock =
        name === "lww" ? new Date(context.timeMs).toISOString() : set.entries.map(format).join(" ");
      return { clock, versions, context: formatContext(context) };
    },
  };
}

function listLiveVersions(set: DvvSet) {
  const siblings = new Set(listSiblings(set));
  return set.entries.flatMap(({ node, epoch, counter, slots }) =>
    slots.flatMap((version, i) =>
      siblings.has(version) ? [{ version, dot: { node, epoch, counter: counter - i } }] : [],
    ),
  );
}

/** Actor epochs are long numbers, so the second actor of a node is written as `n1(2)`. */
function formatDot({ node, epoch, counter }: Dot, actors: readonly Dot[]): string {
  const earlier = actors.filter((actor) => actor.node === node && actor.epoch < epoch);
  const rank = new Set(earlier.map((actor) => actor.epoch)).size + 1;
  return `${node}${rank === 1 ? "" : `(${rank})`}:${counter}`;
}

const VOTE_FORMAT: CopyFormat = {
  compare(a, b) {
    const difference = compareVotes(decodeVote(a), decodeVote(b));
    return toOrder(difference > 0, difference < 0);
  },
  describe(records) {
    const { promised, accepted, state } = records.map(decodeVote).sort(compareVotes).at(-1) ?? NONE;
    const version = state && { clock: formatBallot(accepted), value: decodeValue(state) };
    return { clock: formatBallot(promised), versions: version ? [version] : [], context: null };
  },
};

const NONE = new VoteRecord(NO_BALLOT, NO_BALLOT, undefined);
const decodeVote = (record: Uint8Array) => (record.length === 0 ? NONE : VoteRecord.decode(record));
const decodeValue = (state: Uint8Array) => RegisterState.decode(state).value;
const compareVotes = (a: VoteRecord, b: VoteRecord) => compareBallots(a.accepted, b.accepted);

function formatBallot({ counter, node, step }: Ballot): string {
  return counter === 0 ? "" : `${counter}.${step}@${node}`;
}
