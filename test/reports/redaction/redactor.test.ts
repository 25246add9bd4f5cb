// The rules of the redactor, on small documents. All secrets are made up.

import { expect, test } from "vitest";
import { hideHosts } from "../../../reports/redaction/hosts.ts";
import {
  createRedactor,
  NOWHERE,
  redactResult,
  type Surroundings,
} from "../../../reports/redaction/redactor.ts";

const MACHINE: Surroundings = {
  workingDirs: ["/srv/ada/proj"],
  home: "/srv/ada",
  exists: (file) => ["/srv/ada/My Files (old)", "/nvme/"].includes(file),
  variables: { DB_PASSWORD: "from-env-7", PWD: "/srv/ada/proj" },
};

/** Also checks that a second redaction changes nothing. */
function redact<T>(document: T, surroundings = MACHINE): T {
  const redacted = createRedactor(document, surroundings)(document);
  expect(createRedactor(redacted, surroundings)(redacted)).toBe(redacted);
  return redacted;
}

test.each([
  ...["password", "dbPassword", "DB_PASSWD", "apiKey", "api.key", "auth_token", "token"],
  ...["clientSecret", "encryptionKey", "encKey", "password2", "./mine.ts.password"],
])("the setting %s is a secret", (name) => {
  expect(redact({ config: { [name]: "plain" } })).toEqual({ config: { [name]: "***" } });
});

test("innocent data stays as it is", () => {
  const settings = { keySize: 16, tokens: 256, key: "random", pw: 2, pass: 2, author: "Ada" };
  const document = {
    config: { ...settings, passwordLength: 12, usePassword: true, auth: "none", prefix: "/users/" },
    factors: { "./secret.ts.compress": "lz4", keyPattern: "/users/42", host: "auth:8080" },
    command: [
      "ringbench",
      "--engines",
      "file.ts keySize=16 tokens=8",
      "--out",
      "results/a",
      "TOKEN=$CI_TOKEN make",
    ],
    notes: [
      "the password is wrong; invalid token: expected a number",
      "redis://h on lsm@2, 5 ops/s",
    ],
    costs: { deviceSource: "/proc/self/io" },
  };
  expect(redact(document)).toBe(document);
});

test.each(["lsm", 1000, "closed"])("the password %s damages no other field", (password) => {
  const row = { records: 1000, loop: { kind: "closed" }, notes: ["lsm: 1000 records, closed"] };
  const write = (shown: unknown) => ({
    config: { engines: ["lsm"], records: 1000, engineSettings: { password: shown } },
    rows: [{ ...row, engine: `mine password=${shown}`, failure: `bad password "${shown}"` }],
  });
  expect(redact(write(password))).toEqual(write("***"));
});

test.each(["hunter2x", "swordfish", "two words,3", "a=b1", 'q"uo/te', "$& (x)"])(
  "the password %s is hidden wherever it stands",
  (password) => {
    const write = (shown: string) => ({
      command: ["ringbench", "--setting", `./mine.ts.password=${shown}`],
      configuration: { engineSettings: JSON.stringify({ mine: { password: shown } }) },
      rows: [{ engine: `mine password=${shown} size=1`, errorSamples: [`${shown} was refused`] }],
      claims: [{ worst: `./mine.ts.password ${shown}` }],
    });
    expect(redact(write(password))).toEqual(write("***"));
  },
);

test.each([
  ["denied for from-env-7", "denied for ***"],
  ["no answer from redis://me:w0rd@db:1, nor lsm@2", "no answer from redis://db:1, nor lsm@2"],
  ["sh -c 'redis-cli -p 1 -a w0rd ping'", "sh -c 'redis-cli -p 1 -a *** ping'"],
  ["PGPASSWORD=w0rd psql --password other", "PGPASSWORD=*** psql --password ***"],
  ['got {"apiKey":"abc"} and Bearer abcdef123456', 'got {"apiKey":"***"} and Bearer ***'],
  ["open '/srv/ada/proj/a/b.db' failed", "open './a/b.db' failed"],
  ["at f (file:///srv/ada/lib/x.ts:3:1)", "at f (.../x.ts:3:1)"],
  ["/srv/ada/My Files (old)/t.csv, ../up/u.csv", ".../t.csv, .../u.csv"],
  ["/srv/ada/project/x.ts is not in /srv/ada/proj", ".../x.ts is not in ."],
  ["/srv/ada and /nvme/acme are full.", ".../home and .../acme are full."],
])("the message %s is shared as %s", (failure, shared) => {
  expect(redact({ failure }).failure).toBe(shared);
});

test.each([
  ["app:w0rd9x@tcp(db:3306)/shop", "app:***@tcp(db:3306)/shop"],
  ["jdbc:oracle:thin:scott/w0rd9x@db:1521/x", "jdbc:oracle:thin:scott/***@db:1521/x"],
  ["https://h/c?sv=2022&sig=w0rd9x", "https://h/c?sv=2022&sig=***"],
  ["X-Api-Key: w0rd9x", "X-Api-Key: ***"],
  ["password:w0rd9x", "password:***"],
  ["-L/srv/ada/lib/x.a", "-L.../x.a"],
])("the setting %s is shared as %s", (options, shared) => {
  const write = (shown: string) => ({
    config: { engineSettings: { options: shown } },
    rows: [{ engine: `mine options=${shown}` }],
  });
  expect(redact(write(options))).toEqual(write(shared));
});

test("a working directory above the home folder does not reveal the user", () => {
  const surroundings = { ...MACHINE, workingDirs: ["/"] };
  expect(redact({ path: "/srv/ada/x.ts" }, surroundings)).toEqual({ path: ".../x.ts" });
});

test("configurations that differ only in a secret or a path stay apart", () => {
  const settings = [
    { password: "one", token: "same" },
    { password: "same", token: "other" },
    { password: "one", token: "other" },
    { url: "db://me:one@h/x" },
    { url: "db://me:two@h/x" },
    { file: "/srv/ada/v1/e.ts" },
    { file: "/srv/ada/v2/e.ts" },
    { file: "/srv/ada/proj/e.ts" },
  ];
  const rows = redact(settings.map((engineSettings) => ({ engineSettings })));
  expect(new Set(rows.map((row) => JSON.stringify(row))).size).toBe(settings.length);
  expect(JSON.stringify(rows)).not.toMatch(/one|two|same|other|ada|v1/);
});

test.each([
  ['const password: string = "abc";', false],
  ['{ apiKey: { kind: "text", default: "abc" } }', false],
  ['process.env.DB_PASSWORD ?? "abc"', false],
  ['connect("redis://me:abc@db")', false],
  ['open("/srv/ada/data")', false],
  ['import "../x.ts"; const token = next(); open("/tmp/x"); const password = "";', true],
])("the code %s is embedded: %s", (code, isKept) => {
  const result = { modules: [{ path: "./mine.ts", sha256: "0", code }] };
  const { modules } = redactResult(result, createRedactor(result, MACHINE));
  expect(modules).toEqual([{ path: "./mine.ts", sha256: "0", ...(isKept && { code }) }]);
});

test("a file takes the name that it has in the document that it is compared with", () => {
  const old = { of: "tiny (/ci/build/src/e.ts) and /ci/lib/f.ts" };
  const others = ["./src/e.ts", ".../f.ts"];
  expect(createRedactor(old, NOWHERE, { others })(old).of).toBe("tiny (./src/e.ts) and .../f.ts");
});

test("hosts are numbered, and an engine with the name of a host keeps it", () => {
  const write = (ip: string, own: string, db: string, redis: string) => ({
    command: ["--store", `redis://${redis}:6379`, "--agents", `${db}:7000,localhost:7001`],
    environment: { v8: "14.6.202.34-node.59", warnings: [`${own} is busy`] },
    config: { engineSettings: { host: db } },
    rows: [{ engine: "redis", failure: `connect ECONNREFUSED ${ip}:6379 at mine.ts:1000` }],
  });
  const hidden = hideHosts(
    write("10.1.2.3", "ada-laptop", "db.acme.example", "redis"),
    "ada-laptop",
  );
  expect(hidden).toEqual(
    write("host-1.invalid", "host-2.invalid", "host-3.invalid", "host-4.invalid"),
  );
  expect(hideHosts(hidden)).toBe(hidden);
});
