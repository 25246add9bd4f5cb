import { expect, test } from "vitest";
import { describeUnreachable } from "../../../../cluster/transport/grpc/status.ts";

test("a node that is not there is named by the error of the system, with what to check", () => {
  const details =
    "No connection established. Last error: Error: connect ECONNREFUSED 127.0.0.1:7101. " +
    "Resolution note: ";
  expect(describeUnreachable(details)).toBe(
    "connect ECONNREFUSED 127.0.0.1:7101: see that a node serves there, and whether it wants TLS",
  );
  expect(describeUnreachable("No connection established")).toMatch(
    /^No connection established: see /,
  );
  expect(describeUnreachable("the token is wrong")).toBe("the token is wrong");
});
