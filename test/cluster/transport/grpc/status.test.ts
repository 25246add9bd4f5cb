import { expect, test } from "vitest";
import { describeUnreachable } from "../../../../cluster/transport/grpc/status.ts";

test("an unreachable node is described by the system error and what to check", () => {
  const details =
    "No connection established. Last error: Error: connect ECONNREFUSED 127.0.0.1:7101. " +
    "Resolution note: ";
  expect(describeUnreachable(details)).toBe(
    "connect ECONNREFUSED 127.0.0.1:7101: check that a node is listening at this address, " +
      "and whether it requires TLS",
  );
  expect(describeUnreachable("No connection established")).toMatch(
    /^No connection established: check /,
  );
  expect(describeUnreachable("the token is wrong")).toBe("the token is wrong");
});
