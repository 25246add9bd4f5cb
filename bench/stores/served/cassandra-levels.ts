// Cassandra's consistency levels, and whether a read is guaranteed to see acknowledged writes.
//
// Each level implies a minimum number of replicas, both in the client's data centre and overall. If
// the minimums of the read and the write add up to more than the number of replicas, either locally
// or overall, the read reaches a replica that has the write.

/** The consistency levels, indexed by their code in the CQL protocol. */
const CODES = [
  ...["ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_QUORUM", "EACH_QUORUM"],
  ...["SERIAL", "LOCAL_SERIAL", "LOCAL_ONE"],
];

/**
 * A pseudo-level that makes each write a lightweight transaction, with Paxos at SERIAL and the
 * commit at QUORUM.
 */
export const TRANSACTIONS = "LWT";

const BOTH = [
  ...["LOCAL_QUORUM", "LOCAL_ONE", "ONE", "TWO", "THREE", "QUORUM", "ALL", "EACH_QUORUM"],
];
/** The first level of each list is the default. */
export const READS: readonly string[] = [...BOTH, "SERIAL", "LOCAL_SERIAL"];
export const WRITES: readonly string[] = [...BOTH, "ANY", TRANSACTIONS];

/** Returns the protocol code of a level. */
export function codeOfLevel(level: string): number {
  return CODES.indexOf(level === TRANSACTIONS ? "QUORUM" : level);
}

/** The number of replicas of each record. */
export interface Replicas {
  /** The count in the client's data centre. */
  readonly near: number;
  /** The count in each data centre, including the client's. */
  readonly each: readonly number[];
}

export function countReplicas({ each }: Replicas): number {
  return each.reduce((sum, count) => sum + count, 0);
}

/** Whether there are enough replicas for this level when all are up. */
export function canReach(level: string, replicas: Replicas): boolean {
  return leastOf(level, replicas).all <= countReplicas(replicas);
}

/** Whether each read sees the last acknowledged write. */
export function seesWrites(read: string, write: string, replicas: Replicas): boolean {
  const [asked, written] = [leastOf(read, replicas), leastOf(write, replicas)];
  const isSeenNear = asked.near + written.near > replicas.near;
  return isSeenNear || asked.all + written.all > countReplicas(replicas);
}

interface Least {
  readonly near: number;
  readonly all: number;
}

function leastOf(level: string, replicas: Replicas): Least {
  const { near, each } = replicas;
  const total = countReplicas(replicas);
  const anywhere = (all: number) => ({ near: Math.max(0, all - (total - near)), all });
  switch (level) {
    case "ANY":
      return anywhere(0);
    case "ONE":
      return anywhere(1);
    case "TWO":
      return anywhere(2);
    case "THREE":
      return anywhere(3);
    case "ALL":
      return anywhere(total);
    case "LOCAL_ONE":
      return { near: 1, all: 1 };
    case "LOCAL_QUORUM":
    case "LOCAL_SERIAL":
      return { near: majority(near), all: majority(near) };
    case "EACH_QUORUM":
      return { near: majority(near), all: each.reduce((sum, count) => sum + majority(count), 0) };
    default:
      return anywhere(majority(total));
  }
}

function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}
