// Translates the errors of Cassandra and its driver into StoreErrors.

import { StoreError, type StoreErrorCode } from "../../system/store-error.ts";

const PASSWORD_CURE = "specify the credentials as cassandra://NAME:PASSWORD@HOST:PORT";
const TABLETS_CURE =
  "use ScyllaDB 2025.4, or disable tablets for new keyspaces in " +
  "scylla.yaml, and load the data again";

/**
 * The error code and advice for each CQL protocol error code. Any other code maps to STORE_REFUSED.
 */
const ANSWERS: Readonly<Record<number, readonly [StoreErrorCode, string]>> = {
  256: ["STORE_PASSWORD", PASSWORD_CURE],
  8448: ["STORE_PASSWORD", "grant the permission, or use other credentials"],
  4096: ["STORE_REPLICAS", "start the nodes that are down, or use a lower consistency level"],
  4097: ["STORE_REFUSED", "the node is overloaded: use fewer clients, or add nodes"],
  4098: ["STORE_UNREACHABLE", "wait until the node has joined"],
  4352: ["STORE_TIMEOUT", "the write may have been applied"],
  4608: ["STORE_TIMEOUT", "check the nodes and the network"],
  4864: ["STORE_REPLICAS", "check the nodes' logs"],
  5376: ["STORE_REPLICAS", "check the nodes' logs"],
};

/** The properties that distinguish the driver's errors. */
interface DriverError extends Error {
  /** A number for an error response from the server, or a string for a network error. */
  readonly code?: number | string;
  /** The error of each node, if no node could be used. */
  readonly innerErrors?: Readonly<Record<string, unknown>>;
  readonly isSocketError?: boolean;
}

/** Errors that do not come from the driver, such as bugs in ringbench, are returned unchanged. */
export function cassandraError(error: unknown, place: string): unknown {
  if (error instanceof StoreError || !(error instanceof Error)) return error;
  const { name, message, code, innerErrors, isSocketError } = error as DriverError;
  const make = (as: StoreErrorCode, text: string) => {
    return new StoreError(as, `${place}: ${text}`, { cause: error });
  };
  const said = message.split("\n")[0]!;
  if (name === "NoHostAvailableError") {
    const answer = Object.values(innerErrors ?? {}).find(isAnswer);
    if (answer !== undefined) return cassandraError(answer, place);
    if (Object.values(innerErrors ?? {}).some(isSilence)) return make("STORE_UNREACHABLE", SILENT);
    return make(
      "STORE_UNREACHABLE",
      "cannot connect; check the address, and that the store is running",
    );
  }
  if (name === "AuthenticationError") return make("STORE_PASSWORD", `${said}; ${PASSWORD_CURE}`);
  if (name === "OperationTimedOutError") return make("STORE_TIMEOUT", "the request timed out");
  if (isSocketError) return make("STORE_LOST", "the connection was lost");
  if (name !== "ResponseError") return error;
  if (/LWT .* with tablets/.test(said))
    return make("STORE_UNSUPPORTED", `${said}; ${TABLETS_CURE}`);
  if (/consistency ?level/i.test(said))
    return make("STORE_LEVEL", `${said}; use another consistency level`);
  const [as, cure] = ANSWERS[Number(code)] ?? ["STORE_REFUSED", undefined];
  return make(as, cure === undefined ? said : `${said}; ${cure}`);
}

/** This happens with a port that expects TLS, or that belongs to another program. */
const SILENT =
  "the port accepts connections, but does not respond in Cassandra's protocol; specify a CQL " +
  "port without TLS, since ringbench does not support TLS for Cassandra";

function isSilence(error: unknown): boolean {
  return (error as Partial<Error>).name === "OperationTimedOutError";
}

/** Whether the node was reachable and responded with an error. */
function isAnswer(error: unknown): boolean {
  const { name } = error as Partial<Error>;
  return name === "AuthenticationError" || name === "ResponseError";
}
