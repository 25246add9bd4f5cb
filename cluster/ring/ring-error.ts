// Errors in user input about rings. Dispatch on `code`, never on the message.

/**
 * - `RING_NODES`: an invalid node description, or two nodes with the same id.
 * - `RING_RULES`: a replication rule that does not map data centres to valid replica counts.
 * - `RING_OPTIONS`: a number of partitions or tokens that is out of range, or a change to an option
 *   that is fixed for the life of a ring.
 * - `RING_TEXT`: text that is not a valid encoded ring.
 */
export type RingErrorCode = "RING_NODES" | "RING_RULES" | "RING_OPTIONS" | "RING_TEXT";

export class RingError extends Error {
  readonly code: RingErrorCode;

  constructor(code: RingErrorCode, message: string) {
    super(message);
    this.name = "RingError";
    this.code = code;
  }
}
