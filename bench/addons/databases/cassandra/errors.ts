// Translates the errors of Cassandra and its driver into StoreErrors.

import { StoreError, type StoreErrorCode } from "../../../system/store-error.ts";

const PASSWORD_ADVICE = "specify the credentials as cassandra://NAME:PASSWORD@HOST:PORT";
const TABLETS_ADVICE =
  "use ScyllaDB 2025.4, or disable tablets for new keyspaces in " +
  "scylla.yaml, and load the data again";

/**
 * The error code and advice for each CQL protocol error code. Any other code maps to STORE_REFUSED.
 */
const ERRORS_BY_PROTOCOL_CODE: Readonly<Record<number, readonly [StoreErrorCode, string]>> = {
  256: ["STORE_PASSWORD", PASSWORD_ADVICE],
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
export function translateCassandraError(error: unknown, address: string): unknown {
  if (error instanceof StoreError || !(error instanceof Error)) return error;
  const { name, message, code, innerErrors, isSocketError } = error as DriverError;
  const createError = (storeCode: StoreErrorCode, text: string) => {
    return new StoreError(storeCode, `${address}: ${text}`, { cause: error });
  };
  const firstLine = message.split("\n")[0]!;
  if (name === "NoHostAvailableError") {
    const errorResponse = Object.values(innerErrors ?? {}).find(isErrorResponse);
    if (errorResponse !== undefined) return translateCassandraError(errorResponse, address);
    if (Object.values(innerErrors ?? {}).some(isTimeout))
      return createError("STORE_UNREACHABLE", NO_RESPONSE_MESSAGE);
    return createError(
      "STORE_UNREACHABLE",
      "cannot connect; check the address, and that the store is running",
    );
  }
  if (name === "AuthenticationError")
    return createError("STORE_PASSWORD", `${firstLine}; ${PASSWORD_ADVICE}`);
  if (name === "OperationTimedOutError")
    return createError("STORE_TIMEOUT", "the request timed out");
  // STORE_LOST: the connection was lost, so the operation may have been applied.
  if (isSocketError) return createError("STORE_LOST", "the connection was lost");
  if (name !== "ResponseError") return error;
  if (/LWT .* with tablets/.test(firstLine))
    return createError("STORE_UNSUPPORTED", `${firstLine}; ${TABLETS_ADVICE}`);
  if (/consistency ?level/i.test(firstLine))
    return createError("STORE_LEVEL", `${firstLine}; use another consistency level`);
  const [storeCode, advice] = ERRORS_BY_PROTOCOL_CODE[Number(code)] ?? ["STORE_REFUSED", undefined];
  return createError(storeCode, advice === undefined ? firstLine : `${firstLine}; ${advice}`);
}

/** This happens with a port that expects TLS, or that belongs to another program. */
const NO_RESPONSE_MESSAGE =
  "the port accepts connections, but does not respond in Cassandra's protocol; specify a CQL " +
  "port without TLS, since ringbench does not support TLS for Cassandra";

function isTimeout(error: unknown): boolean {
  return (error as Partial<Error>).name === "OperationTimedOutError";
}

/** Whether the node was reachable and responded with an error. */
function isErrorResponse(error: unknown): boolean {
  const { name } = error as Partial<Error>;
  return name === "AuthenticationError" || name === "ResponseError";
}
