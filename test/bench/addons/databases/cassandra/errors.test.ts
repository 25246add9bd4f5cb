import driver from "cassandra-driver";
import { expect, test } from "vitest";
import { translateCassandraError } from "../../../../../bench/addons/databases/cassandra/errors.ts";
import { StoreError } from "../../../../../bench/system/store-error.ts";

const { errors, types } = driver;
const { responseErrorCodes } = types;

const createResponseError = (code: number, message = "message from the driver") =>
  new errors.ResponseError(code, message);
const socketError = Object.assign(new Error("Socket was closed"), { isSocketError: true });

test.each([
  ["a wrong password", createResponseError(responseErrorCodes.badCredentials), "STORE_PASSWORD"],
  ["no password", new errors.AuthenticationError("message from the driver"), "STORE_PASSWORD"],
  ["a missing permission", createResponseError(responseErrorCodes.unauthorized), "STORE_PASSWORD"],
  [
    "replicas that are down",
    createResponseError(responseErrorCodes.unavailableException),
    "STORE_REPLICAS",
  ],
  ["replicas that fail", createResponseError(responseErrorCodes.writeFailure), "STORE_REPLICAS"],
  ["a slow write", createResponseError(responseErrorCodes.writeTimeout), "STORE_TIMEOUT"],
  ["a slow read", createResponseError(responseErrorCodes.readTimeout), "STORE_TIMEOUT"],
  [
    "a client-side timeout",
    new errors.OperationTimedOutError("message from the driver"),
    "STORE_TIMEOUT",
  ],
  ["a lost connection", socketError, "STORE_LOST"],
  [
    "a refused connection",
    new errors.NoHostAvailableError({ a: new Error("refused") }),
    "STORE_UNREACHABLE",
  ],
  [
    "a TLS port that never responds",
    new errors.NoHostAvailableError({
      a: new errors.OperationTimedOutError("message from the driver"),
    }),
    "STORE_UNREACHABLE",
  ],
  ["an unknown host name", new errors.NoHostAvailableError({}, "no host"), "STORE_UNREACHABLE"],
  [
    "the error of the only node, wrapped by the driver",
    new errors.NoHostAvailableError({ a: createResponseError(responseErrorCodes.badCredentials) }),
    "STORE_PASSWORD",
  ],
  [
    "a write-only level used for a read",
    createResponseError(
      responseErrorCodes.invalid,
      "EACH_QUORUM ConsistencyLevel is only supported for writes",
    ),
    "STORE_LEVEL",
  ],
  [
    "ScyllaDB's rejection of transactions on tablets",
    createResponseError(
      responseErrorCodes.invalid,
      "Cannot use LightWeight Transactions for table a.b: LWT is not yet supported with tablets",
    ),
    "STORE_UNSUPPORTED",
  ],
  [
    "a bootstrapping node",
    createResponseError(responseErrorCodes.isBootstrapping),
    "STORE_UNREACHABLE",
  ],
  ["any other server error", createResponseError(responseErrorCodes.overloaded), "STORE_REFUSED"],
])("%s becomes a one-line error with a code", (_, error, code) => {
  const translated = translateCassandraError(error, "here:9042");
  expect(translated).toBeInstanceOf(StoreError);
  expect(translated).toMatchObject({ code, message: expect.stringMatching(/^here:9042: [^\n]+$/) });
});

test("a bug in ringbench is passed through unchanged", () => {
  const bug = new TypeError("Not a valid blob");
  expect(translateCassandraError(bug, "here")).toBe(bug);
});
