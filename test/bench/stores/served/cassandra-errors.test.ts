import driver from "cassandra-driver";
import { expect, test } from "vitest";
import { translateCassandraError } from "../../../../bench/stores/served/cassandra-errors.ts";
import { StoreError } from "../../../../bench/system/store-error.ts";

const { errors, types } = driver;
const { responseErrorCodes } = types;

const answer = (code: number, message = "it says why") => new errors.ResponseError(code, message);
const lost = Object.assign(new Error("Socket was closed"), { isSocketError: true });

test.each([
  ["a wrong password", answer(responseErrorCodes.badCredentials), "STORE_PASSWORD"],
  ["no password", new errors.AuthenticationError("it says why"), "STORE_PASSWORD"],
  ["a missing right", answer(responseErrorCodes.unauthorized), "STORE_PASSWORD"],
  ["replicas that are down", answer(responseErrorCodes.unavailableException), "STORE_REPLICAS"],
  ["replicas that fail", answer(responseErrorCodes.writeFailure), "STORE_REPLICAS"],
  ["a slow write", answer(responseErrorCodes.writeTimeout), "STORE_TIMEOUT"],
  ["a slow read", answer(responseErrorCodes.readTimeout), "STORE_TIMEOUT"],
  ["silence", new errors.OperationTimedOutError("it says why"), "STORE_TIMEOUT"],
  ["a lost connection", lost, "STORE_LOST"],
  [
    "nobody there",
    new errors.NoHostAvailableError({ a: new Error("refused") }),
    "STORE_UNREACHABLE",
  ],
  [
    "a port with TLS",
    new errors.NoHostAvailableError({ a: new errors.OperationTimedOutError("it says why") }),
    "STORE_UNREACHABLE",
  ],
  ["an unknown name", new errors.NoHostAvailableError({}, "no host"), "STORE_UNREACHABLE"],
  [
    "what the only node says",
    new errors.NoHostAvailableError({ a: answer(responseErrorCodes.badCredentials) }),
    "STORE_PASSWORD",
  ],
  [
    "a level for writes only",
    answer(responseErrorCodes.invalid, "EACH_QUORUM ConsistencyLevel is only supported for writes"),
    "STORE_LEVEL",
  ],
  [
    "ScyllaDB's refusal of transactions on tablets",
    answer(
      responseErrorCodes.invalid,
      "Cannot use LightWeight Transactions for table a.b: LWT is not yet supported with tablets",
    ),
    "STORE_UNSUPPORTED",
  ],
  ["a node that joins", answer(responseErrorCodes.isBootstrapping), "STORE_UNREACHABLE"],
  ["anything else", answer(responseErrorCodes.overloaded), "STORE_REFUSED"],
])("%s is one line with a code", (_, error, code) => {
  const made = translateCassandraError(error, "here:9042");
  expect(made).toBeInstanceOf(StoreError);
  expect(made).toMatchObject({ code, message: expect.stringMatching(/^here:9042: [^\n]+$/) });
});

test("a mistake of ringbench stays what it is", () => {
  const mistake = new TypeError("Not a valid blob");
  expect(translateCassandraError(mistake, "here")).toBe(mistake);
});
