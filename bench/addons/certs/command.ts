// `ringbench certs`: creates certificates for nodes and clients of a cluster on several machines.

import fs from "node:fs";
import path from "node:path";
import { Command } from "commander";
import {
  type Credential,
  createAuthority,
  getCertificateExpiryMs,
  signCredential,
} from "../../../cluster/server/certificates.ts";
import { NODE_ROLE, ROLES } from "../../../cluster/transport/grpc/access.ts";
import { NODE_NAME } from "../../../cluster/wire/bytes.ts";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import type { CliContext } from "../../cli/context.ts";
import { parseCount } from "../../spec/numbers.ts";
import { readInput } from "../../system/input/input-file.ts";
import { FILE_KINDS } from "../../system/output/file-kinds.ts";
import { guardOutputs } from "../../system/output/outputs.ts";
import { parseChoice, parseList, UsageError } from "../../system/usage.ts";

const EXAMPLE = `
Examples:
  $ ringbench certs node n1 --hosts 10.0.0.1,n1.example --dir certs
  $ ringbench certs client alice --role write --dir certs
  $ ringbench certs cluster --nodes n1,n2,n3 --clients alice,bob:admin --dir all --ca-key ca-key.pem

The first command also creates certs/ca.pem, the CA that signs all certificates. Copy it to
all nodes and clients, and keep ca-key.pem secret. In a node's settings:
  tls: { ca: certs/ca.pem, cert: certs/n1.pem, key: certs/n1-key.pem }

This CA cannot revoke certificates, so use your own in production. Node certificates need OU=node,
the node name as CN and the DNS name node.ringbench; client certificates OU=read, write or admin.`;

const DEFAULT_ROLE = "write";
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
  readonly nodes?: string;
  readonly clients?: string;
  readonly caKey?: string;
}

interface Subject {
  readonly name: string;
  readonly role: string;
  readonly hosts?: readonly string[];
}

/** The paths of a certificate and of its private key. */
interface CredentialFiles {
  readonly cert: string;
  readonly key: string;
}

export function createCertsCommand(context: CliContext): Command {
  const certs = new Command("certs").helpCommand(false).addHelpText("after", EXAMPLE);
  const node = new Command("node")
    .description("create a node certificate")
    .argument("<id>", "name of the node")
    .requiredOption("--hosts <name,...>", "host names and IP addresses of the node")
    .action((id: string, flags: CertsFlags) => {
      const hosts = parseList("--hosts", flags.hosts!);
      return issueCertificates(context, [{ name: id, role: NODE_ROLE, hosts }], flags);
    });
  const client = new Command("client")
    .description("create a client certificate")
    .argument("<name>", "name of the client")
    .option("--role <role>", ROLES.join(", "), DEFAULT_ROLE)
    .action((name: string, flags: CertsFlags) => {
      const role = parseChoice("role", flags.role!, ROLES);
      return issueCertificates(context, [{ name, role }], flags);
    });
  const cluster = new Command("cluster")
    .description("create the certificates of several nodes and clients, without host names")
    .requiredOption("--nodes <id,...>", "names of the nodes and agents")
    .option("--clients <name:role,...>", `names of the clients (default role: ${DEFAULT_ROLE})`)
    .action((flags: CertsFlags) => issueCertificates(context, listSubjects(flags), flags));
  for (const command of [node, client, cluster]) {
    certs.addCommand(
      command
        .option("--dir <dir>", "folder for the certificates and the CA", "certs")
        .option("--ca-key <file>", "the private key of the CA (default: ca-key.pem in --dir)")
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

/** Returns the certificates that `certs cluster` is asked for. @throws UsageError */
function listSubjects({ nodes, clients }: CertsFlags): Subject[] {
  // Other commands take a count with this flag.
  if (/^\d+$/.test(nodes!)) {
    throw new UsageError(`--nodes ${nodes}: expected the names of the nodes, such as n1,n2,n3`);
  }
  const subjects = parseList("--nodes", nodes!).map((name) => ({ name, role: NODE_ROLE }));
  for (const client of clients === undefined ? [] : parseList("--clients", clients)) {
    const [, name = client, role = DEFAULT_ROLE] = /^(.*?):(.*)$/.exec(client) ?? [];
    subjects.push({ name, role: parseChoice("role", role, ROLES) });
  }
  const invalid = subjects.find(({ name }) => !NODE_NAME.test(name));
  if (invalid === undefined) return subjects;
  const advice = 'use 1 to 64 letters, digits or "._-"';
  throw new UsageError(`invalid name ${JSON.stringify(invalid.name)}: ${advice}`);
}

async function issueCertificates(
  context: CliContext,
  subjects: readonly Subject[],
  flags: CertsFlags,
): Promise<void> {
  const { dir } = flags;
  const days = parseCount("--days", flags.days, { min: 1, max: DAYS_MAX });
  const authorityDays = parseCount("--authority-days", flags.authorityDays, {
    min: 1,
    max: DAYS_MAX,
  });
  const nowMs = wallClockMs();
  const defaultFiles = getFiles(dir, "ca");
  const authorityFiles = { ...defaultFiles, key: flags.caKey ?? defaultFiles.key };
  const files = subjects.map(({ name }) => getFiles(dir, name));
  checkFiles(files, authorityFiles, flags.caKey !== undefined);
  guardKeys(dir, files, authorityFiles);
  fs.mkdirSync(dir, { recursive: true });
  if (!fs.existsSync(authorityFiles.cert)) {
    fs.mkdirSync(path.dirname(authorityFiles.key), { recursive: true });
    saveCredential(authorityFiles, await createAuthority("ringbench", nowMs, authorityDays));
  } else if (!fs.existsSync(authorityFiles.key)) {
    const problem = `${authorityFiles.key}, the key of ${authorityFiles.cert}, does not exist`;
    throw new UsageError(`${problem}: pass its file with --ca-key`);
  }
  const authority = { cert: readInput(authorityFiles.cert), key: readInput(authorityFiles.key) };
  const authorityExpiryMs = getCertificateExpiryMs(authority.cert);
  const renewalAdvice = "create a new CA in another --dir, and reissue all certificates";
  if (authorityExpiryMs <= nowMs) {
    throw new UsageError(
      `${authorityFiles.cert} expired on ${formatDate(authorityExpiryMs)}: ${renewalAdvice}`,
    );
  }
  for (const [i, subject] of subjects.entries()) {
    const { cert, key } = files[i]!;
    const credential = await signCredential(authority, { hosts: [], ...subject }, nowMs, days);
    saveCredential({ cert, key }, credential);
    context.out(`${cert}\n${key}\n`);
    if (authorityExpiryMs > nowMs + (days - 1) * DAY_MS) continue;
    const problem =
      `${cert} expires on ${formatDate(authorityExpiryMs)}, ` +
      `sooner than the requested ${days} days, because its CA expires then`;
    context.warn(`${problem}; for a longer validity, ${renewalAdvice}`);
  }
}

function getFiles(dir: string, name: string): CredentialFiles {
  return { cert: path.join(dir, `${name}.pem`), key: path.join(dir, `${name}-key.pem`) };
}

/** Runs before anything is written, so a refused command can be repeated. @throws UsageError */
function checkFiles(
  files: readonly CredentialFiles[],
  authority: CredentialFiles,
  isKeyElsewhere: boolean,
): void {
  const existing = files.find(({ cert }) => fs.existsSync(cert));
  if (existing !== undefined) {
    throw new UsageError(`${existing.cert} already exists: remove it first`);
  }
  const all = [authority, ...files].flatMap(({ cert, key }) => [cert, key]);
  const resolved = all.map((file) => path.resolve(file));
  const twice = all.find((_, i) => resolved.indexOf(resolved[i]!) < i);
  if (twice !== undefined) {
    throw new UsageError(`${twice} would be written twice: use distinct names, other than "ca"`);
  }
  // A key outside the folder may belong to the CA of another folder, and must not be overwritten.
  if (isKeyElsewhere && fs.existsSync(authority.key) && !fs.existsSync(authority.cert)) {
    const advice = "pass the --dir of its CA, or another --ca-key for a new CA";
    throw new UsageError(`${authority.key} exists, but ${authority.cert} does not: ${advice}`);
  }
}

/** A key whose certificate was removed is replaced, which is how a certificate is renewed. */
function guardKeys(dir: string, files: readonly CredentialFiles[], authority: CredentialFiles) {
  const hasAuthority = fs.existsSync(authority.cert);
  const keys = [...files, ...(hasAuthority ? [] : [authority])].map(({ key }) => key);
  const entries = keys.map((key) => ({
    name: path.relative(dir, key),
    kind: FILE_KINDS.privateKey,
  }));
  guardOutputs([{ label: "--dir", dir, entries }], hasAuthority ? Object.values(authority) : []);
}

function saveCredential(files: CredentialFiles, { cert, key }: Credential): void {
  saveFile(files.key, key, PRIVATE_KEY_MODE);
  saveFile(files.cert, cert);
}

function formatDate(ms: number): string {
  return new Date(ms).toISOString().slice(0, 10);
}
