// `ringbench certs`: creates certificates for nodes and clients of a cluster on several machines.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import {
  createAuthority,
  getCertificateExpiryMs,
  signCredential,
} from "../../../cluster/server/certificates.ts";
import { NODE_ROLE, ROLES } from "../../../cluster/transport/grpc/access.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { parseCount } from "../../spec/numbers.ts";
import { readInput } from "../../system/input-file.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";

const EXAMPLE = `
Examples:
  $ ringbench certs node n1 --hosts 10.0.0.1,n1.example --dir certs
  $ ringbench certs client alice --role write --dir certs

The first command also creates certs/ca.pem, the CA that signs all certificates. Copy it to
all nodes and clients, and keep ca-key.pem secret. In a node's settings:
  tls: { ca: certs/ca.pem, cert: certs/n1.pem, key: certs/n1-key.pem }

This CA cannot revoke certificates, so use your own in production. Node certificates need OU=node,
the node name as CN and the DNS name node.ringbench; client certificates OU=read, write or admin.`;

const DAYS_MAX = 3650;
const DAY_MS = 86_400_000;
/** File mode of a private key: only its owner may read it. */
const PRIVATE_KEY_MODE = 0o600;

interface CertsFlags {
  readonly dir: string;
  readonly days: string;
  readonly authorityDays: string;
  readonly hosts?: string;
  readonly role?: string;
}

export function createCertsCommand(context: CliContext): Command {
  const certs = new Command("certs").helpCommand(false).addHelpText("after", EXAMPLE);
  const node = new Command("node")
    .description("create a node certificate")
    .argument("<id>", "name of the node")
    .requiredOption("--hosts <name,...>", "host names and IP addresses of the node")
    .action((id: string, flags: CertsFlags) => {
      return issueCertificate(context, id, NODE_ROLE, parseList("--hosts", flags.hosts!), flags);
    });
  const client = new Command("client")
    .description("create a client certificate")
    .argument("<name>", "name of the client")
    .option("--role <role>", ROLES.join(", "), "write")
    .action((name: string, flags: CertsFlags) => {
      return issueCertificate(context, name, parseChoice("role", flags.role!, ROLES), [], flags);
    });
  for (const command of [node, client]) {
    certs.addCommand(
      command
        .option("--dir <dir>", "folder for the certificates and the CA", "certs")
        .option("--days <n>", "days of validity, limited by that of the CA", "365")
        .option(
          "--authority-days <n>",
          "days of validity of the CA, if a new one is created",
          "3650",
        ),
    );
  }
  return certs;
}

async function issueCertificate(
  context: CliContext,
  name: string,
  role: string,
  hosts: readonly string[],
  flags: CertsFlags,
): Promise<void> {
  const { dir } = flags;
  const days = parseCount("--days", flags.days, { min: 1, max: DAYS_MAX });
  const authorityDays = parseCount("--authority-days", flags.authorityDays, {
    min: 1,
    max: DAYS_MAX,
  });
  const nowMs = wallClockMs();
  const file = (fileName: string): string => path.join(dir, fileName);
  const [cert, key] = [file(`${name}.pem`), file(`${name}-key.pem`)];
  if (fs.existsSync(cert)) throw new UsageError(`${cert} already exists: remove it first`);
  fs.mkdirSync(dir, { recursive: true });
  if (!fs.existsSync(file("ca.pem"))) {
    const authority = await createAuthority("ringbench", nowMs, authorityDays);
    saveFile(file("ca-key.pem"), authority.key, PRIVATE_KEY_MODE);
    saveFile(file("ca.pem"), authority.cert);
  }
  const authority = { cert: readInput(file("ca.pem")), key: readInput(file("ca-key.pem")) };
  const authorityExpiryMs = getCertificateExpiryMs(authority.cert);
  const renewalAdvice = "create a new CA in another --dir, and reissue all certificates";
  if (authorityExpiryMs <= nowMs) {
    throw new UsageError(
      `${file("ca.pem")} expired on ${formatDate(authorityExpiryMs)}: ${renewalAdvice}`,
    );
  }
  const credential = await signCredential(authority, { name, role, hosts }, nowMs, days);
  saveFile(key, credential.key, PRIVATE_KEY_MODE);
  saveFile(cert, credential.cert);
  context.out(`${cert}\n${key}\n`);
  if (authorityExpiryMs > nowMs + (days - 1) * DAY_MS) return;
  const problem =
    `${cert} expires on ${formatDate(authorityExpiryMs)}, ` +
    `sooner than the requested ${days} days`;
  context.warn(`${problem}, because its CA expires then; for a longer validity, ${renewalAdvice}`);
}

function formatDate(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}
