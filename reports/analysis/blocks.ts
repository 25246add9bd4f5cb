// Decides which rows shared a machine. A block is one repeat of all settings that are compared; the
// blocks of a merged result may come from different machines.

/** The fields of a row that this module reads. Reports embed it, so it imports no schema. */
interface Placed {
  readonly split?: Readonly<Record<string, string | number>> | undefined;
  readonly machine?: string | undefined;
  readonly target?: string | undefined;
}

/** The reason why two entries have no verdict. */
export const ACROSS_SPLIT = "not compared: the experiment is split between them";

/** Returns whether two entries are in different blocks in every repeat. */
export function isAcrossSplit(a: Placed, b: Placed): boolean {
  // Runs in virtual time have no `split`, since they do not depend on the machine.
  if (a.split === undefined || b.split === undefined) return false;
  return JSON.stringify(a.split) !== JSON.stringify(b.split);
}

/** Returns a key that is equal for entries whose runs of each repeat were in one block. */
export function getBlockKey({ split, machine, target }: Placed): string {
  return JSON.stringify([split, machine !== undefined && target === "sim"]);
}
