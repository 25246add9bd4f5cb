// Generators of every kind of message for the codec tests, with short and long fields and numbers
// up to the maximum.

import * as fc from "fast-check";
import { CLUSTER_ERROR_CODES } from "../../../cluster/errors.ts";
import { type Consistency, LEVELS } from "../../../cluster/replication/consistency.ts";
import {
  type AnswerMessage,
  Kind,
  type ManyEntry,
  type Message,
  type ReadMode,
  Status,
} from "../../../cluster/wire/message.ts";

const number = fc.oneof(fc.nat(200), fc.maxSafeNat());
const bytes = fc.oneof(fc.uint8Array({ maxLength: 5 }), fc.uint8Array({ maxLength: 300 }));
const maybeBytes = fc.option(bytes, { nil: undefined });
const list = fc.array(bytes, { maxLength: 4 });
const name = fc.stringMatching(/^[A-Za-z0-9._-]{1,64}$/);
const names = fc.array(name, { maxLength: 4 });
const id = fc.record({ client: number.map((value) => Math.max(1, value)), number });
const code = fc.constantFrom(...CLUSTER_ERROR_CODES);
const text = fc.string({ unit: "grapheme", maxLength: 40 }).map((value) => value.toWellFormed());
const status = fc.constantFrom(...Object.values(Status));

const count = number.map((value) => Math.min(value, Number.MAX_SAFE_INTEGER - 1));
const consistency: fc.Arbitrary<Consistency> = fc.record(
  { level: fc.constantFrom(...LEVELS), count, primaries: count },
  { requiredKeys: [] },
);

const mode: fc.Arbitrary<ReadMode> = fc.record({
  fanOut: fc.constantFrom("all", "r"),
  digests: fc.boolean(),
  repair: fc.constantFrom("background", "blocking", "off"),
  hedge: fc.boolean(),
});

const clientRequestFields = { attempt: number, epoch: number, keyspace: name, timeoutMs: number };
/**
 * For deduplication: the client's lowest open request number, and the time for which it sends no
 * retry.
 */
const retryFields = { openFrom: fc.constant(0), aloneMs: number };
const replicaRequestFields = { number, epoch: number, keyspace: name };

/** `fate` is whether a failed write may still have taken effect. */
const error: fc.Arbitrary<AnswerMessage["error"]> = fc.option(
  fc.record({ code, text, fate: fc.constantFrom("not-done", "unknown") }),
  { nil: undefined },
);
const responseFields = {
  attempt: number,
  error,
  answeredBy: fc.record({
    primaries: names,
    fallbacks: names,
    dcs: fc.uniqueArray(name, { maxLength: 3 }),
  }),
};

const entry: fc.Arbitrary<ManyEntry> = fc.record(
  { key: bytes, values: list, context: maybeBytes, error: fc.record({ code, text }) },
  { requiredKeys: ["key", "values", "context"] },
);

type KindName = keyof typeof Kind;

/** The keys and version sets that one node returns for its part of a scan. */
const scanPartRows = fc.array(fc.tuple(bytes, bytes), { maxLength: 4 });

/** One generator per message kind. The type makes a kind without a generator a compile error. */
export const messagesByKind: Readonly<Record<KindName, fc.Arbitrary<Message>>> = {
  get: fc.record({
    kind: fc.constant(Kind.get),
    ...clientRequestFields,
    key: bytes,
    consistency,
    mode,
  }),
  put: fc.record({
    kind: fc.constant(Kind.put),
    ...clientRequestFields,
    key: bytes,
    value: maybeBytes,
    context: maybeBytes,
    id,
    ...retryFields,
    consistency,
    wantsValues: fc.boolean(),
  }),
  compareAndSet: fc.record({
    kind: fc.constant(Kind.compareAndSet),
    ...clientRequestFields,
    key: bytes,
    expected: maybeBytes,
    value: maybeBytes,
    id,
    ...retryFields,
  }),
  getMany: fc.record({
    kind: fc.constant(Kind.getMany),
    ...clientRequestFields,
    keys: list,
    consistency,
    mode,
  }),
  scan: fc.record({
    kind: fc.constant(Kind.scan),
    ...clientRequestFields,
    from: bytes,
    to: maybeBytes,
    limit: number.map((value) => Math.max(1, value)),
    consistency,
  }),
  answer: fc.record({
    kind: fc.constant(Kind.answer),
    ...responseFields,
    values: list,
    context: maybeBytes,
    isSwapped: fc.boolean(),
  }),
  manyAnswer: fc.record({
    kind: fc.constant(Kind.manyAnswer),
    ...responseFields,
    entries: fc.array(entry, { maxLength: 4 }),
    next: maybeBytes,
  }),
  read: fc.record({
    kind: fc.constant(Kind.read),
    ...replicaRequestFields,
    key: bytes,
    isDigest: fc.boolean(),
    isDurable: fc.boolean(),
  }),
  readAnswer: fc.record({
    kind: fc.constant(Kind.readAnswer),
    number,
    status,
    isDigest: fc.boolean(),
    digest: number,
    versions: maybeBytes,
  }),
  coordinate: fc.record({
    kind: fc.constant(Kind.coordinate),
    ...replicaRequestFields,
    key: bytes,
    value: maybeBytes,
    context: maybeBytes,
    id,
    standsInFor: fc.option(name, { nil: undefined }),
  }),
  coordinateAnswer: fc.record({ number, status, bytes }).map(({ bytes: versions, ...rest }) => ({
    kind: Kind.coordinateAnswer,
    ...rest,
    versions: rest.status === Status.ok ? versions : undefined,
  })),
  merge: fc.record({
    kind: fc.constant(Kind.merge),
    ...replicaRequestFields,
    key: bytes,
    versions: bytes,
    standsInFor: fc.option(name, { nil: undefined }),
  }),
  mergeAnswer: fc.record({ kind: fc.constant(Kind.mergeAnswer), number, status }),
  scanPart: fc.record({
    kind: fc.constant(Kind.scanPart),
    ...replicaRequestFields,
    from: bytes,
    to: maybeBytes,
    limit: number.filter((it) => it > 0),
    vnodes: fc.array(number, { maxLength: 6 }),
  }),
  scanPartAnswer: fc
    .record({ number, status, rows: scanPartRows, hasMore: fc.boolean() })
    .map(({ rows, ...rest }) => ({
      kind: Kind.scanPartAnswer,
      ...rest,
      hasMore: rest.hasMore && rows.length > 0,
      keys: rows.map(([key]) => key),
      versions: rows.map(([, set]) => set),
    })),
  finishedWrites: fc.record({
    kind: fc.constant(Kind.finishedWrites),
    client: fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER }),
    below: fc.maxSafeNat(),
    retried: fc.array(fc.maxSafeNat()),
    isLast: fc.boolean(),
  }),
  // The remaining kinds wrap the messages of other protocols: `plan` those of ring changes, and
  // `entropy` those of anti-entropy.
  consensus: fc.record({ kind: fc.constant(Kind.consensus), keyspace: name, payload: bytes }),
  plan: fc.record({ kind: fc.constant(Kind.plan), keyspace: name, payload: bytes }),
  entropy: fc.record({ kind: fc.constant(Kind.entropy), keyspace: name, payload: bytes }),
  membership: fc.record({ kind: fc.constant(Kind.membership), keyspace: name, payload: bytes }),
  scaling: fc.record({ kind: fc.constant(Kind.scaling), keyspace: name, payload: bytes }),
  stamp: fc.record({ kind: fc.constant(Kind.stamp), keyspace: name, payload: bytes }),
  clock: fc.record({ kind: fc.constant(Kind.clock), keyspace: name, payload: bytes }),
  rebuilding: fc.record({ kind: fc.constant(Kind.rebuilding), keyspace: name, payload: bytes }),
};
