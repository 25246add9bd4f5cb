// The write patterns that the policy conformance suite uses to grow trees.

import type { CaseRandom } from "../../conformance/bytes.ts";
import type { KeyWrite } from "./key-tree.ts";

const KEYS = 600;
const HOT_KEYS = 12;
/** The queue pattern deletes a key after this many newer keys have been written. */
const QUEUE_LENGTH = 40;

/** Returns the next write; `count` is the number of writes so far. */
export type WritePattern = (random: CaseRandom, count: number) => KeyWrite;

const put = (key: number): KeyWrite => ({ key, isDelete: false });

/** The write patterns. A name completes the phrase "tree N of ..." in failure messages. */
export const WRITE_PATTERNS: readonly (readonly [name: string, load: WritePattern])[] = [
  ["sequential inserts", (_, count) => put(count)],
  ["overwrites", (random) => put(random.below(KEYS))],
  [
    "overwrites in one hot range",
    (random) => put(random.below(10) > 0 ? 300 + random.below(HOT_KEYS) : random.below(KEYS)),
  ],
  ["puts and deletes", (random) => ({ key: random.below(KEYS), isDelete: random.below(2) === 0 })],
  [
    "queue writes (oldest keys deleted)",
    (_, count) => {
      const last = Math.floor(count / 2);
      const isDelete = count % 2 === 1 && last >= QUEUE_LENGTH;
      return { key: isDelete ? last - QUEUE_LENGTH : last, isDelete };
    },
  ],
];
