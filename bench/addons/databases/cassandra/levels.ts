// Cassandra's consistency levels, and whether a read is guaranteed to see acknowledged writes.
//
// Each level implies a minimum number of replicas, both in the client's data centre and overall. If
// the minimums of the read and the write add up to more than the number of replicas, either locally
// or overall, the read reaches a replica that has the write.

/** The consistency levels, indexed by their code in the CQL protocol. */
const LEVELS_BY_CODE = [
  ...["ANY", "ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_QUORUM", "EACH_QUORUM"],
  ...["SERIAL", "LOCAL_SERIAL", "LOCAL_ONE"],
];

/**
 * A pseudo-level that makes each write a lightweight transaction, with Paxos at SERIAL and the
 * commit at QUORUM.
 */
export const LWT_LEVEL = "LWT";

const READ_AND_WRITE_LEVELS = [
  ...["LOCAL_QUORUM", "LOCAL_ONE", "ONE", "TWO", "THREE", "QUORUM", "ALL", "EACH_QUORUM"],
];
/** The first level of each list is the default. */
export const CASSANDRA_READ_LEVELS: readonly string[] = [
  ...READ_AND_WRITE_LEVELS,
  "SERIAL",
  "LOCAL_SERIAL",
];
export const CASSANDRA_WRITE_LEVELS: readonly string[] = [
  ...READ_AND_WRITE_LEVELS,
  "ANY",
  LWT_LEVEL,
];

/** Returns the protocol code of a level. */
export function getLevelCode(level: string): number {
  return LEVELS_BY_CODE.indexOf(level === LWT_LEVEL ? "QUORUM" : level);
}

/** The number of replicas of each record. */
export interface Replicas {
  /** The count in the client's data centre. */
  readonly near: number;
  /** The count in each data centre, including the client's. */
  readonly perCentre: readonly number[];
}

export function countReplicas({ perCentre }: Replicas): number {
  return perCentre.reduce((sum, count) => sum + count, 0);
}

/** Whether there are enough replicas for this level when all are up. */
export function hasEnoughReplicas(level: string, replicas: Replicas): boolean {
  return countRequiredReplicas(level, replicas).all <= countReplicas(replicas);
}

/** Whether each read sees the last acknowledged write. */
export function seesWrites(read: string, write: string, replicas: Replicas): boolean {
  const readMinimum = countRequiredReplicas(read, replicas);
  const writeMinimum = countRequiredReplicas(write, replicas);
  const overlapsLocally = readMinimum.near + writeMinimum.near > replicas.near;
  return overlapsLocally || readMinimum.all + writeMinimum.all > countReplicas(replicas);
}

/**
 * The minimum number of replicas that respond: in the client's data centre (`near`), and overall.
 */
interface RequiredReplicas {
  readonly near: number;
  readonly all: number;
}

function countRequiredReplicas(level: string, replicas: Replicas): RequiredReplicas {
  const { near, perCentre } = replicas;
  const total = countReplicas(replicas);
  const requireAnywhere = (all: number) => ({ near: Math.max(0, all - (total - near)), all });
  switch (level) {
    case "ANY":
      return requireAnywhere(0);
    case "ONE":
      return requireAnywhere(1);
    case "TWO":
      return requireAnywhere(2);
    case "THREE":
      return requireAnywhere(3);
    case "ALL":
      return requireAnywhere(total);
    case "LOCAL_ONE":
      return { near: 1, all: 1 };
    case "LOCAL_QUORUM":
    case "LOCAL_SERIAL":
      return { near: majority(near), all: majority(near) };
    case "EACH_QUORUM":
      return {
        near: majority(near),
        all: perCentre.reduce((sum, count) => sum + majority(count), 0),
      };
    default:
      return requireAnywhere(majority(total));
  }
}

function majority(count: number): number {
  return Math.floor(count / 2) + 1;
}
