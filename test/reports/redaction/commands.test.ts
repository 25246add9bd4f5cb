import { expect, test } from "vitest";
import {
  redactCommand,
  redactCommandOutput,
  redactPasswords,
  toRedactedJson,
} from "../../../reports/redaction/commands.ts";

test.each(["hunter2", "o'neil", 'a"b', "a b", "a/b", "a@b"])(
  "the password %s is removed from addresses, flags and JSON",
  (password) => {
    const address = `redis://me:${password}@10.0.0.1:6379/0`;
    expect(redactPasswords(address)).toBe("redis://10.0.0.1:6379/0");
    expect(redactPasswords(`--store=${address}`)).toBe("--store=redis://10.0.0.1:6379/0");
    const json = toRedactedJson({ store: [{ address }], others: ["mail@home", 5] });
    expect(JSON.parse(json)).toEqual({
      store: [{ address: "redis://10.0.0.1:6379/0" }],
      others: ["mail@home", 5],
    });
  },
);

test("a password in a query parameter is redacted", () => {
  expect(redactPasswords("postgres://me@host/x?password=hunter2&sslmode=require")).toBe(
    "postgres://host/x?password=***&sslmode=require",
  );
  expect(redactPasswords("mine://host?size=1&api-token=hunter2")).toBe(
    "mine://host?size=1&api-token=***",
  );
});

test("text without credentials is unchanged", () => {
  expect(redactPasswords("NAME@HOST:7101 and redis://host")).toBe(
    "NAME@HOST:7101 and redis://host",
  );
});

test.each([
  ["docker kill redis-2", "docker kill redis-2"],
  ["redis-cli -a hunter2 -p 6379 shutdown", "redis-cli -a *** -p 6379 shutdown"],
  ["docker exec -a r /bin/redis-cli -a hunter2", "docker exec -a r /bin/redis-cli -a ***"],
  ["mysql --password=hunter2 -e x", "mysql --password=*** -e x"],
  ["env PGPASSWORD=hunter2 REDISCLI_AUTH=hunter2 x", "env PGPASSWORD=*** REDISCLI_AUTH=*** x"],
  ["redis-cli config set requirepass hunter2", "redis-cli config set requirepass ***"],
  ["psql postgres://me:hunter2@db/x", "psql postgres://db/x"],
  ["etcdctl --user=root:hunter2 get compass x", "etcdctl --user=*** get compass x"],
])("the command %s is stored as %s", (given, stored) => {
  const args = given.split(" ");
  expect(redactCommand(args).join(" ")).toBe(stored);
  const json = toRedactedJson({ faults: [{ run: args, undo: args, of: ["token", "x"] }] });
  const storedArgs = stored.split(" ");
  expect(JSON.parse(json)).toEqual({
    faults: [{ run: storedArgs, undo: storedArgs, of: ["token", "x"] }],
  });
  const printed = redactCommandOutput("hunter2 is wrong for redis://a:b@c", args);
  const isUnredacted = given === stored;
  expect(printed).toBe(`${isUnredacted ? "hunter2" : "***"} is wrong for redis://c`);
});
