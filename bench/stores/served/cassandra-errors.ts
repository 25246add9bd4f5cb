// What Cassandra and its driver refuse, as errors of ringbench.

import { StoreError, type StoreErrorCode } from "../../system/store-error.ts";

const PASSWORD_CURE = "give the name and the password as cassandra://NAME:PASSWORD@HOST:PORT";
const TABLETS_CURE =
  "take ScyllaDB 2025.4, or turn tablets off for new keyspaces in scylla.yaml, and load again";

/** By the codes of the protocol. An answer that is not here is any other refusal. */
const ANSWERS: Readonly<Record<number, readonly [StoreErrorCode, string]>> = {
  256: ["STORE_PASSWORD", PASSWORD_CURE],
  8448: ["STORE_PASSWORD", "grant it, or give another name and password"],
  4096: ["STORE_REPLICAS", "start the nodes that are down, or ask for less"],
  4097: ["STORE_REFUSED", "the node has too much to do: take fewer clients, or add nodes"],
  4098: ["STORE_UNREACHABLE", "wait until the node has joined"],
  4352: ["STORE_TIMEOUT", "the write may have happened"],
  4608: ["STORE_TIMEOUT", "look at the nodes, and at the network"],
  4864: ["STORE_REPLICAS", "look at the logs of the nodes"],
  5376: ["STORE_REPLICAS", "look at the logs of the nodes"],
};

/** The parts of the driver's errors that tell them apart. */
interface DriverError extends Error {
  /** A number in answers of the store, a text in errors of the network. */
  readonly code?: number | string;
  /** What each node said, when none could be asked. */
  readonly innerErrors?: Readonly<Record<string, unknown>>;
  readonly isSocketError?: boolean;
}

/** Returns mistakes of ringbench itself as they are. */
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
      "nothing answers there; check the address, and start the store",
    );
  }
  if (name === "AuthenticationError") return make("STORE_PASSWORD", `${said}; ${PASSWORD_CURE}`);
  if (name === "OperationTimedOutError") return make("STORE_TIMEOUT", "no answer came in time");
  if (isSocketError) return make("STORE_LOST", "the connection was lost");
  if (name !== "ResponseError") return error;
  if (/LWT .* with tablets/.test(said))
    return make("STORE_UNSUPPORTED", `${said}; ${TABLETS_CURE}`);
  if (/consistency ?level/i.test(said)) return make("STORE_LEVEL", `${said}; ask for another`);
  const [as, cure] = ANSWERS[Number(code)] ?? ["STORE_REFUSED", undefined];
  return make(as, cure === undefined ? said : `${said}; ${cure}`);
}

/** What a port with TLS does, and one of another program. */
const SILENT =
  "it takes connections, but does not answer in Cassandra's protocol; name a port for CQL " +
  "without TLS, which ringbench does not use with Cassandra";

function isSilence(error: unknown): boolean {
  return (error as Partial<Error>).name === "OperationTimedOutError";
}

/** Whether the node was there, and refused. */
function isAnswer(error: unknown): boolean {
  const { name } = error as Partial<Error>;
  return name === "AuthenticationError" || name === "ResponseError";
}
