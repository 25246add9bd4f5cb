// The predictions of a cost model, based on level sizes, for an LSM tree that keeps up with its
// compactions.

import { z } from "zod";

export const treeModelSchema = z.object({
  /** Bytes written to tables per byte flushed from memtables. */
  tableWriteAmplification: z.number().optional(),
  /** The mean size on disk divided by the size of the live data. */
  spaceAmplification: z.number().optional(),
  /** The fraction of tables without the key that a get still reads (false positives), 0 to 1. */
  falseReads: z.number().optional(),
  /** Why the model makes no prediction. */
  doesNotApply: z.string().optional(),
});
