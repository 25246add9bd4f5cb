// Rings and preference lists as plain data, for checks that share no code with the ring planner.

interface CheckedNode {
  readonly id: string;
  readonly capacity: number;
  readonly rack: string;
  readonly dc: string;
}

/**
 * A ring to be checked, as plain data. `epoch` is the ring's version, and `owners[i]` is the index
 * in `nodes` of vnode i's owner.
 */
export interface JudgedRing {
  readonly epoch: number;
  readonly nodes: readonly CheckedNode[];
  readonly tokens: ArrayLike<number>;
  readonly owners: ArrayLike<number>;
  lookup(position: number): number;
}

/** A preference list to be checked, with the number of missing replicas per data centre. */
export interface JudgedList {
  readonly nodes: readonly string[];
  readonly missing: readonly { readonly dc: string; readonly replicas: number }[];
}
