import { describe, expect, test } from "vitest";
import { checkRecordedHistory } from "../../../cluster/checking/linearizability.ts";
import { parseHistory } from "../../../cluster/checking/parse-history.ts";
import { fuzz } from "../../support/fuzz.ts";
import {
  catchHistoryError,
  checkIndependentKeys,
  formatJepsenLog,
  isTextLinearizable,
  PARSE_ERROR_CODES,
  parseAndValidateHistory,
} from "./history-text.ts";

describe("jepsen-log", () => {
  const initialWrite = ["0\t:invoke\t:write\t1", "0\t:ok\t:write\t1"];

  test("a failed cas implies that the register held a different value", () => {
    const cas = (value: string) => ["1 :invoke :cas [1 2]", `1 :fail :cas ${value}`];
    expect(
      isTextLinearizable(formatJepsenLog(...initialWrite, ...cas("[1 2]")), "jepsen-log"),
    ).toBe(false);
    expect(
      isTextLinearizable(
        formatJepsenLog("1 :invoke :cas [1 2]", "1 :fail :cas [1 2]"),
        "jepsen-log",
      ),
    ).toBe(true);
    // A cas that timed out implies nothing about the value.
    const after = ["2 :invoke :read nil", "2 :ok :read 2"];
    expect(
      isTextLinearizable(
        formatJepsenLog(...initialWrite, ...cas(":timed-out"), ...after),
        "jepsen-log",
      ),
    ).toBe(true);
  });

  test.each([
    // The register holds 1 and the cas expects 1, so the history is not linearizable if the error
    // means that the cas found a different value.
    ["", false],
    [":precondition-failed", false],
    ['[:precondition-failed "current value is not 1"]', false],
    ["[:precondition-failed current value is not 1]", false],
    ['[22 "not 1"]', false],
    [":value-mismatch", false],
    ["precondition failed", false],
    ['"Precondition failed"', false],
    ["{:definite? true, :type :precondition-failed}", false],
    ['{:status 412, :body "Compare failed: 1 != 2"}', false],
    ['{:type :no-leader, :description "the last was :not-found"}', true],
    [":key-does-not-exist", false],
    ["[:key-does-not-exist key does not exist]", false],
    [":connection-refused", true],
    ["Connection refused (Connection refused)", true],
    [":timeout", true],
    ["[:timeout nil]", true],
    [":jepsen.client/timeout", true],
    ["java.net.SocketTimeoutException: Read timed out", true],
    [":unavailable", true],
    ["unavailable", true],
    ['[11 "not initialized"]', true],
    [":generation-mismatch", true],
    ["sql: OK 1 row val 4", true],
    [":what-is-this", true],
    ["100% full", true],
  ])("after a cas that failed with %j, linearizable is %s", (error, isLinearizable) => {
    for (const space of [" ", "\t"]) {
      const failed = ["1", ":fail", ":cas", "[1 2]", error].join(space);
      const text = formatJepsenLog(...initialWrite, "1 :invoke :cas [1 2]", failed);
      expect(isTextLinearizable(text, "jepsen-log")).toBe(isLinearizable);
      const keyed = text
        .replaceAll("[1 2]", '["a b]" [1 2]]')
        .replaceAll(":write\t1", ':write\t["a b]" 1]');
      expect(checkIndependentKeys(keyed, "jepsen-log").linearizable).toBe(isLinearizable);
    }
  });

  test("a cas that timed out may have taken effect, although the log marks it as failed", () => {
    const createLogWithError = (error: string) =>
      formatJepsenLog(
        ...initialWrite,
        "1 :invoke :cas [1 2]",
        `1 :fail :cas [1 2] ${error}`,
        "2 :invoke :read nil",
      ) + formatJepsenLog("2 :ok :read 2");
    expect(isTextLinearizable(createLogWithError(":timeout"), "jepsen-log")).toBe(true);
    expect(isTextLinearizable(createLogWithError(":connection-refused"), "jepsen-log")).toBe(false);
  });

  test("a missing key is consistent with a cas that expected the initial value", () => {
    const cas = ["1 :invoke :cas [nil 2]", "1 :fail :cas [nil 2] :key-does-not-exist"];
    expect(isTextLinearizable(formatJepsenLog(...cas), "jepsen-log")).toBe(true);
    const zero = parseHistory(formatJepsenLog(...cas).replaceAll("nil", "0"), "jepsen-log");
    const options = { model: "cas-register", initial: 0 } as const;
    expect(checkRecordedHistory(zero, options).linearizable).toBe(true);
  });

  describe("parses every layout that Jepsen and Maelstrom print", () => {
    const events = (last: string) => [
      ["jepsen worker 0", "0\t:invoke\t:write\t1"],
      ["jepsen nemesis", ":nemesis\t:info\t:start\tnil"],
      ["jepsen worker 0", "0\t:ok\t:write\t1"],
      ["jepsen worker 1", "1\t:invoke\t:read\tnil"],
      ["jepsen worker 1", `1\t:ok\t:read\t${last}`],
    ];
    const addSurroundingOutput = (text: string, other: (message: string) => string) =>
      `$ lein run test\n${other("Setting up n1")}\n${text}\n${other("{:valid? true,")}\n` +
      " :f {:type :ok}}\n\nEverything looks good!\n";
    test.each<[string, (last: string) => string]>([
      ["log4j", (last) => formatJepsenLog(...events(last).map(([, event]) => event!))],
      [
        "console (Jepsen until 2020, and Maelstrom)",
        (last) => {
          const line = (thread: string, logger: string, message: string) =>
            `INFO [2021-02-23 10:30:56,288] ${thread} - ${logger} ${message}`;
          const text = events(last).map(([thread, event]) => line(thread!, "jepsen.util", event!));
          return addSurroundingOutput(text.join("\n"), (message) =>
            line("node n1", "maelstrom.process", message),
          );
        },
      ],
      [
        "console",
        (last) => {
          const line = (thread: string, logger: string, message: string) =>
            `INFO\t[${thread}] ${logger}: ${message}`;
          const text = events(last).map(([thread, event]) => line(thread!, "jepsen.util", event!));
          const waits = line("n1", "jepsen.util", "Waiting for port 2379 ...");
          return addSurroundingOutput([waits, ...text].join("\n"), (message) =>
            line("n1", "jepsen.core", message),
          );
        },
      ],
      [
        "history.txt",
        (last) =>
          events(last)
            .map(([, event]) => `${event}\n`)
            .join(""),
      ],
    ])("%s", (_, formatLog) => {
      expect(isTextLinearizable(formatLog("1"), "jepsen-log")).toBe(true);
      expect(isTextLinearizable(formatLog("2"), "jepsen-log")).toBe(false);
      expect(isTextLinearizable(formatLog("1").replaceAll("\n", "\r\n"), "jepsen-log")).toBe(true);
    });
  });

  test("rejects a log that contains two tests", () => {
    const core = "INFO  jepsen.core - Relative time begins now\n";
    const read = formatJepsenLog("0 :invoke :read nil", "0 :ok :read nil");
    expect(isTextLinearizable(core + formatJepsenLog(...initialWrite), "jepsen-log")).toBe(true);
    const both = core + formatJepsenLog(...initialWrite) + core + read;
    expect(catchHistoryError(both, "jepsen-log")).toMatchObject({
      code: "HISTORY_SYNTAX",
      line: 4,
    });
  });

  test("an error may span several lines, but a malformed event is still rejected", () => {
    const bare =
      "0\t:invoke\t:write\t1\n0\t:info\t:write\t1\tjava.io.IOException: gone\n\tat a.b(C.java:1)\n";
    const read = (value: string) => `1\t:invoke\t:read\tnil\n1\t:ok\t:read\t${value}\n`;
    expect(isTextLinearizable(bare + read("1"), "jepsen-log")).toBe(true);
    expect(isTextLinearizable(bare + read("2"), "jepsen-log")).toBe(false);
    expect(catchHistoryError(`${bare}O\t:ok\t:read\t2`, "jepsen-log")).toMatchObject({ line: 4 });
    expect(catchHistoryError(`${bare}${read("1")}more`, "jepsen-log")).toMatchObject({ line: 6 });
    expect(catchHistoryError(`${bare}1\t:inv`, "jepsen-log")).toMatchObject({ line: 4 });
    expect(catchHistoryError(`${bare}1`, "jepsen-log")).toMatchObject({ line: 4 });
  });

  test("handles timeouts, unfinished operations, other loggers and the nemesis", () => {
    const read = ["2 :invoke :read nil", "2 :ok :read 3", "2 :invoke :read nil"];
    const late = ["1 :invoke :write 3", "1 :info :write :timed-out"];
    const other = "WARN  jepsen.core - starting\n";
    const text =
      other + formatJepsenLog(":nemesis :info :start nil", ...initialWrite, ...late, ...read);
    expect(isTextLinearizable(text, "jepsen-log")).toBe(true);
    expect(
      isTextLinearizable(text.replace("1 :info :write :timed-out", "1 :ok :write 4"), "jepsen-log"),
    ).toBe(true);
    expect(isTextLinearizable(text.replace(":ok :read 3", ":ok :read 7"), "jepsen-log")).toBe(
      false,
    );
    expect(isTextLinearizable(text.replaceAll("\n", "\r\n"), "jepsen-log")).toBe(true);
    const timedOut = ["3 :invoke :read nil", "3 :fail :read :timed-out"];
    expect(isTextLinearizable(text + formatJepsenLog(...timedOut), "jepsen-log")).toBe(true);
  });

  test("handles newer line formats, stack traces, and errors after values", () => {
    const formatDatedLine = (line: string) =>
      `2024-01-02 10:11:12,123{GMT}\tINFO\t[jepsen worker 0] jepsen.util: ${line}\n`;
    const stack = formatDatedLine("x").replace(
      "jepsen.util: x",
      "jepsen.core: oops\n\tat a.b(C.java:1)\nwhy",
    );
    const late = ["0\t:invoke\t:write\t3", '0\t:info\t:write\t3\t[:gone "it"]'];
    const read = (value: string) => ["1\t:invoke\t:read\tnil", `1\t:ok\t:read\t${value}`];
    const history = (value: string) =>
      stack + [...late, ...read(value)].map(formatDatedLine).join("");
    expect(isTextLinearizable(history("3"), "jepsen-log")).toBe(true);
    expect(isTextLinearizable(history("4"), "jepsen-log")).toBe(false);
    expect(
      isTextLinearizable(
        formatJepsenLog("5 :invoke :write 1") + history("3"),
        "jepsen-log",
        "register",
      ),
    ).toBe(true);
    expect(catchHistoryError(`${stack}2024-01-02 10:1`, "jepsen-log")).toMatchObject({ line: 4 });
    expect(catchHistoryError(`${history("3")}why`, "jepsen-log")).toMatchObject({
      code: "HISTORY_SYNTAX",
    });
    const tuples = ["0 :invoke :cas [7 [nil 2]]", "0 :ok :cas [7 [nil 2]]"];
    expect(checkIndependentKeys(formatJepsenLog(...tuples), "jepsen-log").linearizable).toBe(true);
    const flat = tuples.map((line) => line.replace("[7 [nil 2]]", "[7 nil 2]"));
    expect(checkIndependentKeys(formatJepsenLog(...flat), "jepsen-log").linearizable).toBe(true);
  });

  test.each([
    [formatJepsenLog("0 :invoke :frob nil"), "HISTORY_OPERATION", 1],
    [formatJepsenLog("0 :begin :read nil"), "HISTORY_OPERATION", 1],
    [formatJepsenLog(...initialWrite, "0 :ok :write 1"), "HISTORY_COMPLETION", 3],
    [formatJepsenLog("0 :ok :write 1"), "HISTORY_COMPLETION", 1],
    [formatJepsenLog("0 :invoke :write 1", "0 :invoke :write 2"), "HISTORY_BUSY", 2],
    [formatJepsenLog("0 :invoke :write"), "HISTORY_VALUE", 1],
    [formatJepsenLog("0 :invoke :cas [1"), "HISTORY_SYNTAX", 1],
    [formatJepsenLog("0 :invoke :write 1 2"), "HISTORY_SYNTAX", 1],
    [formatJepsenLog("0 :invo"), "HISTORY_SYNTAX", 1],
    [formatJepsenLog("9007199254740993 :invoke :write 1"), "HISTORY_SYNTAX", 1],
    [`${formatJepsenLog(...initialWrite)}INFO  jepsen.ut`, "HISTORY_SYNTAX", 3],
    [`${formatJepsenLog(...initialWrite)}what is this`, "HISTORY_SYNTAX", 3],
    [formatJepsenLog("0 :invoke :acquire nil"), "HISTORY_MODEL", 1],
    ["INFO  jepsen.core - hello\n", "HISTORY_EMPTY", 1],
  ])("rejects %.80j", (text, code, line) => {
    expect(catchHistoryError(text, "jepsen-log")).toMatchObject({ code, line });
  });
});

test.each([true, false])(
  "arbitrary text is either parsed as a log or rejected (independent keys: %s)",
  (isIndependent) => {
    const events = [
      ...["0 :invoke :write [7 1]", "0\t:ok\t:write\t[7 1]", ":nemesis :info :start nil"],
      ...['1 :invoke :cas ["a b" [1 2]]', '1 :fail :cas ["a b" [1 2]] [:timeout "it is late"]'],
      ...["2 :invoke :read [7 nil]", "2 :ok :read [7 1]", "3 :invoke :write [7 4]"],
    ];
    const written = formatJepsenLog(...events.slice(0, 2));
    const others = "INFO [2021-02-23 10:30:56,288] main - jepsen.core hello\n\tat a.b(C.java:1)\n";
    const last = "2024-01-02 10:11:12,123{GMT}\tINFO\t[worker 0] jepsen.util: 3 :info :write [7 4]";
    fuzz({
      samples: [others + formatJepsenLog(...events) + last, events.join("\n"), written].map(
        (text) =>
          Buffer.from(
            isIndependent ? text : text.replaceAll(/\[(?:7|"a b") (.*?)\]( |\n|$)/g, "$1$2"),
          ),
      ),
      rejectionCodes: PARSE_ERROR_CODES,
      accepts: (input) => parseAndValidateHistory(input, "jepsen-log", isIndependent),
    });
  },
);
