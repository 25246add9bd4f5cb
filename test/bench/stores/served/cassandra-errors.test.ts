import driver from "cassandra-driver";
import { expect, test } from "vitest";
import { translateCassandraError } from "../../../../bench/stores/served/cassandra-errors.ts";
import { StoreError } from "../../../../bench/system/store-error.ts";

const { errors, types } = driver;
const { responseErrorCodes } = types;

const answer = (code: number, message = "message from the driver") =>
  new errors.ResponseError(code, message);
const lost = Object.assign(new Error("Socket was closed"), { isSocketError: true });

test.each([
  ["a wrong password", answer(responseErrorCodes.badCredentials), "STORE_PASSWORD"],
  ["no password", new errors.AuthenticationError("message from the driver"), "STORE_PASSWORD"],
  ["a missing permission", answer(responseErrorCodes.unauthorized), "STORE_PASSWORD"],
  ["replicas that are down", answer(responseErrorCodes.unavailableException), "STORE_REPLICAS"],
  ["replicas that fail", answer(responseErrorCodes.writeFailure), "STORE_REPLICAS"],
  ["a slow write", answer(responseErrorCodes.writeTimeout), "STORE_TIMEOUT"],
  ["a slow read", answer(responseErrorCodes.readTimeout), "STORE_TIMEOUT"],
  [
    "a client-side timeout",
    new errors.OperationTimedOutError("message from the driver"),
    "STORE_TIMEOUT",
  ],
  ["a lost connection", lost, "STORE_LOST"],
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
    new errors.NoHostAvailableError({ a: answer(responseErrorCodes.badCredentials) }),
    "STORE_PASSWORD",
  ],
  [
    "a write-only level used for a read",
    answer(responseErrorCodes.invalid, "EACH_QUORUM ConsistencyLevel is only supported for writes"),
    "STORE_LEVEL",
  ],
  [
    "ScyllaDB's rejection of transactions on tablets",
    answer(
      responseErrorCodes.invalid,
      "Cannot use LightWeight Transactions for table a.b: LWT is not yet supported with tablets",
    ),
    "STORE_UNSUPPORTED",
  ],
  ["a bootstrapping node", answer(responseErrorCodes.isBootstrapping), "STORE_UNREACHABLE"],
  ["any other server error", answer(responseErrorCodes.overloaded), "STORE_REFUSED"],
])("%s becomes a one-line error with a code", (_, error, code) => {
  const made = translateCassandraError(error, "here:9042");
  expect(made).toBeInstanceOf(StoreError);
  expect(made).toMatchObject({ code, message: expect.stringMatching(/^here:9042: [^\n]+$/) });
});

test("a bug in ringbench is passed through unchanged", () => {
  const mistake = new TypeError("Not a valid blob");
  expect(translateCassandraError(mistake, "here")).toBe(mistake);
});
