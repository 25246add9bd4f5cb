// Loads a node's access control and its own TLS identity.
//
// Invariants:
//  I1. Without TLS a node listens only on loopback addresses, also for its status page: on a
//      network, an attacker could read and modify the traffic, or impersonate a node. The
//      readiness port is exempt, because it reveals no data and accepts no commands.

import { ChannelCredentials } from "@grpc/grpc-js";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { ClusterError } from "../errors.ts";
import { Access, createClientCredentials, type Identity } from "../transport/grpc/access.ts";
import type { NodeConfig } from "./node-config.ts";

export interface Security {
  readonly access: Access;
  /** Undefined without TLS. */
  readonly identity?: Identity;
  readonly client: ChannelCredentials;
}

/** Encodings by byte-order mark, in hex. PowerShell writes UTF-16 files with such a mark. */
const UTF_16: Readonly<Record<string, string>> = { fffe: "utf-16le", feff: "utf-16be" };

const LOOPBACK = /^(127(\.\d+){3}|localhost|\[::1\]):/;

/** @throws ClusterError CLUSTER_SETTINGS */
export function loadSecurity(config: NodeConfig, files: FileSystem): Security {
  const { listen, http = listen, tls, tokens } = config;
  const access = new Access(tokens && readTextFile(files, "tokens", tokens), tls !== undefined);
  if (tls === undefined) {
    const exposed = [listen, http].find((address) => !isLoopback(address));
    if (exposed !== undefined) {
      const advice =
        "set `tls` (create certificates with `ringbench certs`), or listen on 127.0.0.1";
      const message =
        `${exposed} is reachable from other machines, but TLS ` + `is not configured: ${advice}`;
      throw new ClusterError("CLUSTER_SETTINGS", message);
    }
    return { access, client: ChannelCredentials.createInsecure() };
  }
  const identity = {
    ca: readPem(files, "tls.ca", tls.ca),
    cert: readPem(files, "tls.cert", tls.cert),
    key: readPem(files, "tls.key", tls.key),
  };
  return { access, identity, client: createClientCredentials(identity) };
}

export function isLoopback(address: string): boolean {
  return LOOPBACK.test(address);
}

/** Secret stores often put the text itself in a variable. As a path, it would end up in the log. */
function readPem(files: FileSystem, setting: string, pathOrText: string): string {
  return pathOrText.includes("-----BEGIN ") ? pathOrText : readTextFile(files, setting, pathOrText);
}

function readTextFile(files: FileSystem, setting: string, file: string): string {
  try {
    const bytes = files.readFileSync(file);
    // Invalid bytes are tolerated, because existing files have them in comments.
    const encoding = UTF_16[Buffer.from(bytes.subarray(0, 2)).toString("hex")] ?? "utf-8";
    return new TextDecoder(encoding).decode(bytes);
  } catch (error) {
    const why = (error as Error).message;
    throw new ClusterError("CLUSTER_SETTINGS", `${setting}: cannot read ${file}: ${why}`);
  }
}
