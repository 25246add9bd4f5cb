import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { afterAll, expect, test } from "vitest";
import { parseNodeConfig } from "../../../cluster/server/node-config.ts";
import { loadSecurity } from "../../../cluster/server/security.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";

const dir = fs.mkdtempSync(path.join(os.tmpdir(), "ringbench-security-"));
afterAll(() => fs.rmSync(dir, { recursive: true, force: true }));

test("a token file in UTF-16 yields the same secrets as in UTF-8", () => {
  const text = "# für alle\nrrrrrrrrrrrrrrrr read\naaaaaaaaaaaaaaaaaaaa admin\n";
  const le = Buffer.from(`\ufeff${text}`, "utf16le");
  const files = { plain: Buffer.from(text), le, be: Buffer.from(le).swap16() };
  const secrets = Object.entries(files).map(([name, bytes]) => {
    const tokens = path.join(dir, name);
    fs.writeFileSync(tokens, bytes);
    const config = parseNodeConfig(`
id: n1
listen: 127.0.0.1:7101
dir: data
tokens: ${JSON.stringify(tokens)}
nodes: [{ id: n1, address: "127.0.0.1:7101" }]
keyspaces: [{ name: data, replicas: { dc1: 1 } }]
`);
    return loadSecurity(config, nodeFileSystem).access.secrets;
  });
  expect(Object.keys(secrets[0]!)).not.toEqual([]);
  expect(secrets[1]).toEqual(secrets[0]);
  expect(secrets[2]).toEqual(secrets[0]);
});
