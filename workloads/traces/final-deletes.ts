// Lets a trace be replayed repeatedly although it deletes records that only its load writes.

import { OperationKind } from "../workload.ts";
import type { OperationTrace } from "./operation-trace.ts";

/**
 * Returns the trace with a write at its end for each loaded record that it leaves deleted. The
 * recorded system created those records too, before the recording began. The result has no times.
 */
export function restoreFinalDeletes(trace: OperationTrace): OperationTrace {
  const { kinds, keys, loaded, table, firstSizes } = trace;
  if (!kinds.includes(OperationKind.delete)) return trace;
  const isDeleted = new Uint8Array(table.count);
  kinds.forEach((kind, i) => {
    if (kind === OperationKind.read || kind === OperationKind.scan) return;
    isDeleted[keys[i]!] = Number(kind === OperationKind.delete);
  });
  const lost = loaded.filter((key) => isDeleted[key] === 1);
  if (lost.length === 0) return trace;
  const note = `each pass ends by restoring the ${lost.length} records that it deletes for good`;
  return trace.withInserted(lost.length, note, (i) => ({
    before: kinds.length,
    kind: OperationKind.update,
    key: lost[i]!,
    amount: firstSizes[lost[i]!]!,
  }));
}
