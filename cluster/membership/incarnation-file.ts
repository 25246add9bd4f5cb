// Persists this node's incarnation number, which grows across restarts. If it restarted at 1, older
// messages about the node would override its new messages (memberlist issue 311).
//
// A small file holds the end of a lease: a number above all incarnations used so far. On startup
// the node uses that number and writes a lease that ends 65,536 higher, so that refutations within
// the lease need no write.
//
//   file := "rbIN" format node-hash padding lease-end checksum     little-endian, 28 bytes
//
// Invariants:
//  I1. After a restart on the same disk, the node begins above all incarnations reserved before.
//
// After a disk loss or a failed write of the lease, the node begins too low. Members that have a
// higher incarnation for it reply with that number, and the node moves above it (beliefs.ts).

import path from "node:path";
import { createUnknownFormatError, EngineError, ioError } from "../../engines/errors.ts";
import type { FileSystem } from "../../engines/storage/filesystem.ts";
import { checksumBytes } from "../../engines/storage/record.ts";
import type { NodeId } from "../runtime.ts";
import { writeStateFile } from "../state-file.ts";

const FILE_NAME = "INCARNATION";
const MAGIC = 0x4e496272;
const FORMAT = 1;
const FILE_BYTES = 28;
const CHECKSUM_OFFSET = FILE_BYTES - 4;
const LEASE_LENGTH = 65_536;

export interface IncarnationFileOptions {
  readonly files: FileSystem;
  /** The folder of the file; created when it is missing. */
  readonly dir: string;
  readonly node: NodeId;
}

export class IncarnationFile {
  readonly #options: IncarnationFileOptions;
  /** The first incarnation that was never used; 1 on a new disk. */
  readonly first: number;
  #leaseEnd: number;

  /** A damaged file counts as absent. Throws EngineError if it can be neither read nor written. */
  constructor(options: IncarnationFileOptions) {
    this.#options = options;
    this.first = this.#read();
    this.#leaseEnd = this.#extendLease(this.first);
  }

  /** Must be called before an incarnation is used. Returns false if the lease cannot be written. */
  reserve(incarnation: number): boolean {
    if (incarnation < this.#leaseEnd) return true;
    try {
      this.#leaseEnd = this.#extendLease(incarnation);
      return true;
    } catch (error) {
      if (error instanceof EngineError) return false;
      throw error;
    }
  }

  #extendLease(incarnation: number): number {
    const { files, dir, node } = this.#options;
    const leaseEnd = incarnation + LEASE_LENGTH;
    const bytes = new Uint8Array(FILE_BYTES);
    const view = new DataView(bytes.buffer);
    view.setUint32(0, MAGIC, true);
    view.setUint32(4, FORMAT, true);
    view.setUint32(8, hashName(node), true);
    view.setFloat64(16, leaseEnd, true);
    view.setUint32(CHECKSUM_OFFSET, checksumBytes(bytes.subarray(0, CHECKSUM_OFFSET), 0), true);
    writeStateFile(files, path.join(dir, FILE_NAME), "the incarnation file", bytes);
    return leaseEnd;
  }

  #read(): number {
    const { files, dir, node } = this.#options;
    const file = path.join(dir, FILE_NAME);
    let bytes: Uint8Array;
    try {
      if (!files.existsSync(file)) return 1;
      bytes = files.readFileSync(file);
    } catch (error) {
      throw ioError(error, "cannot read the incarnation file", file);
    }
    if (bytes.length !== FILE_BYTES) return 1;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    const checksum = checksumBytes(bytes.subarray(0, CHECKSUM_OFFSET), 0);
    if (view.getUint32(CHECKSUM_OFFSET, true) !== checksum) return 1;
    if (view.getUint32(0, true) !== MAGIC) return 1;
    const format = view.getUint32(4, true);
    if (format !== FORMAT) throw createUnknownFormatError(file, 4, format);
    return view.getUint32(8, true) === hashName(node) ? view.getFloat64(16, true) : 1;
  }
}

/** A 32-bit hash of the name of a node or cluster. */
export function hashName(name: string): number {
  return checksumBytes(new TextEncoder().encode(name), 0);
}
