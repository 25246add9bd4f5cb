// The file that holds the newest ownership that this node has adopted. It ensures that the node
// never returns to an older epoch than it has reported, and lets the node serve after a restart
// before it reaches other nodes.
//
//   OWNERSHIP := checksum " " text NEWLINE introduction
//
// The hexadecimal checksum covers the text and the introduction. The text is the output of
// `encodeOwnership`. The introduction (admission.ts) holds the node's name and keyspace settings,
// to detect a folder that belongs to another node or has different keyspaces.

import path from "node:path";
import { ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import { ClusterError } from "../errors.ts";
import { RingError } from "../ring/ring-error.ts";
import { readStateFile, writeStateFile } from "../state-file.ts";
import {
  decodeIntroduction,
  describeKeyspaceDifference,
  encodeIntroduction,
  type Introduction,
} from "./admission.ts";
import { decodeOwnership, encodeOwnership, type Ownership } from "./ownership.ts";

export const OWNERSHIP_FILE_NAME = "OWNERSHIP";
const CHECKSUM_DIGITS = 8;

export class OwnershipFile {
  readonly #files: FileSystem;
  readonly #dir: string;
  /** Identifies the node that the folder belongs to. */
  readonly #introduction: Introduction;

  constructor(files: FileSystem, dir: string, introduction: Introduction) {
    this.#files = files;
    this.#dir = dir;
    this.#introduction = introduction;
  }

  /**
   * Reads the ownership, which is durable once returned; undefined if there is no file. A damaged
   * file counts as absent, since other nodes have the ownership, and is renamed to `.damaged`.
   * Throws EngineError, and ClusterError CLUSTER_SETTINGS if the folder belongs to another node or
   * has different keyspaces.
   */
  read(): Ownership | undefined {
    const file = path.join(this.#dir, OWNERSHIP_FILE_NAME);
    const bytes = readStateFile(this.#files, file, "the ownership file");
    if (bytes === undefined) return undefined;
    const text = extractVerifiedText(bytes);
    try {
      if (text !== undefined) return this.#parse(text);
    } catch (error) {
      if (!(error instanceof RingError)) throw error;
    }
    try {
      this.#files.renameSync(file, `${file}.damaged`);
      this.#files.syncDirSync(this.#dir);
    } catch (error) {
      throw ioError(error, "cannot rename the damaged ownership file", file);
    }
    return undefined;
  }

  /** Writes the ownership durably. Throws EngineError. */
  write(ownership: Ownership): void {
    const text = `${encodeOwnership(ownership)}\n${encodeIntroduction(this.#introduction)}`;
    const bytes = new TextEncoder().encode(`${formatChecksum(text)} ${text}`);
    const file = path.join(this.#dir, OWNERSHIP_FILE_NAME);
    writeStateFile(this.#files, file, "the ownership file", bytes);
  }

  #parse(text: string): Ownership {
    const [ownership = "", introduction = ""] = text.split("\n");
    const { node, keyspaces } = decodeIntroduction(introduction);
    const ours = this.#introduction;
    // Durability may differ, as it does not affect the stored format.
    const difference =
      node === ours.node
        ? describeKeyspaceDifference(ours.keyspaces, keyspaces, "durability")
        : `the folder belongs to node ${node}`;
    if (difference === undefined) return decodeOwnership(ownership);
    const advice = "start the node with its previous settings, or with an empty folder";
    const message = `node ${ours.node} does not match its folder ${this.#dir}`;
    throw new ClusterError("CLUSTER_SETTINGS", `${message}: ${difference}; ${advice}`);
  }
}

/** Whether the checksum of an ownership file is correct. */
export function isOwnershipFileIntact(bytes: Uint8Array): boolean {
  return extractVerifiedText(bytes) !== undefined;
}

/** Decodes an ownership file; undefined if its checksum is wrong. Throws RingError. */
export function decodeOwnershipFile(bytes: Uint8Array): Ownership | undefined {
  const text = extractVerifiedText(bytes);
  return text === undefined ? undefined : decodeOwnership(text.split("\n")[0]!);
}

/** Returns the settings of the node that wrote an ownership file; undefined if it is damaged. */
export function decodeOwnerSettings(bytes: Uint8Array): Introduction | undefined {
  const introduction = extractVerifiedText(bytes)?.split("\n")[1];
  return introduction === undefined ? undefined : decodeIntroduction(introduction);
}

/** Returns the file's content after the checksum; undefined if the checksum does not match. */
function extractVerifiedText(bytes: Uint8Array): string | undefined {
  const text = new TextDecoder().decode(bytes.subarray(CHECKSUM_DIGITS + 1));
  const written = new TextDecoder().decode(bytes.subarray(0, CHECKSUM_DIGITS));
  return written === formatChecksum(text) ? text : undefined;
}

function formatChecksum(text: string): string {
  const checksum = checksumBytes(new TextEncoder().encode(text), 0);
  return (checksum >>> 0).toString(16).padStart(CHECKSUM_DIGITS, "0");
}
