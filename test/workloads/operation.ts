import { type Operation, OperationKind, type WorkloadClient } from "../../workloads/workload.ts";

/** Returns a blank operation for a client to fill in. */
export function createBlankOperation(): Operation {
  return {
    kind: OperationKind.read,
    keyNumber: 0,
    key: new Uint8Array(0),
    value: new Uint8Array(0),
    // -1 means all fields of the record.
    field: -1,
    scanLength: 0,
  };
}

/** Returns copies of the next `count` operations of a client. */
export function takeClientOperations(client: WorkloadClient, count: number): Operation[] {
  const filled = createBlankOperation();
  return Array.from({ length: count }, () => {
    client.next(filled);
    return { ...filled, key: Uint8Array.from(filled.key), value: Uint8Array.from(filled.value) };
  });
}

export function decodeLatin1(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString("latin1");
}
