// Collects the responses to one read (read-request.ts), compares them and merges them.

import type { NodeId } from "../runtime.ts";
import type { ConflictPolicy } from "../versioning/policy.ts";
import type { Contact } from "./consistency.ts";
import type { QuorumCount } from "./quorum-count.ts";
import { computeVersionsDigest } from "./replica.ts";

/** The placeholder digest of a contact that has not responded yet. */
const UNKNOWN = -1;

/** The responses of the contacts of one read, and the result of merging them. */
export class ReadResponses {
  readonly #policy: ConflictPolicy;
  /** The contacts that the read was sent to. All contact indexes refer to this list. */
  asked: readonly Contact[];
  readonly #digests: number[] = [];
  readonly #versions: (Uint8Array | undefined)[] = [];
  /** A bit mask of the contacts that sent their versions, rather than only a digest. */
  #fullMask = 0;
  /** The merged versions, or undefined as long as no contact has returned any. */
  result: Uint8Array | undefined;
  resultDigest = 0;

  constructor(policy: ConflictPolicy, contacted: readonly Contact[]) {
    this.#policy = policy;
    this.asked = contacted;
    for (let i = 0; i < contacted.length; i++) this.#digests.push(UNKNOWN);
  }

  /** Returns the index of the node's contact, or -1 if the node was not contacted. */
  indexOf(node: NodeId): number {
    for (let i = 0; i < this.asked.length; i++) if (this.asked[i]!.node === node) return i;
    return -1;
  }

  /** Returns a replica that has not been contacted yet, preferably in the given data centre. */
  findUncontacted(contacts: readonly Contact[], centre: string): Contact | undefined {
    const uncontacted = contacts.filter(({ node }) => this.indexOf(node) < 0);
    return uncontacted.find(({ dc }) => dc === centre) ?? uncontacted[0];
  }

  /** Returns the data centre of the first contact that has not responded successfully. */
  findSlowCentre(count: QuorumCount): string {
    return this.asked.find((_, i) => !count.hasSucceeded(i))!.dc;
  }

  add(contact: Contact): void {
    this.asked = [...this.asked, contact];
    this.#digests.push(UNKNOWN);
  }

  setDigest(index: number, digest: number): void {
    this.#digests[index] = digest;
  }

  setVersions(index: number, versions: Uint8Array | undefined): void {
    this.#versions[index] = versions;
    this.#fullMask |= 1 << index;
    this.#digests[index] = computeVersionsDigest(versions);
  }

  hasVersions(index: number): boolean {
    return (this.#fullMask & (1 << index)) !== 0;
  }

  /** Whether the contact has responded with something other than the result. */
  differs(index: number): boolean {
    const digest = this.#digests[index]!;
    return digest !== UNKNOWN && digest !== this.resultDigest;
  }

  /** Returns the contacts that sent their versions. */
  listWithVersions(): number[] {
    const indexes = [...this.asked.keys()];
    return indexes.filter((i) => this.hasVersions(i));
  }

  /** Returns the contacts that sent versions that differ from the result. */
  listDifferingVersions(): number[] {
    return this.listWithVersions().filter((i) => this.differs(i));
  }

  /**
   * Returns the contacts that are known to be missing part of the result: either they sent their
   * versions, or their digest is `before`, the digest of an earlier result. A contact with any
   * other digest may hold versions that the result is missing.
   */
  listStale(before: number): number[] {
    const indexes = [...this.asked.keys()];
    return indexes.filter((i) => {
      return this.differs(i) && (this.hasVersions(i) || this.#digests[i] === before);
    });
  }

  /** Records that the result was sent to the contact, which should therefore hold it. */
  setRepaired(index: number): void {
    this.#digests[index] = this.resultDigest;
  }

  /**
   * Compares the successful responses. Returns "no" if they differ. If they agree, returns
   * "versions" if one contact sent its versions, which become the result, and otherwise "digests".
   */
  checkAgreement(count: QuorumCount): "versions" | "digests" | "no" {
    let full = -1;
    let digest = UNKNOWN;
    for (let i = 0; i < this.#digests.length; i++) {
      if (!count.hasSucceeded(i)) continue;
      if (digest !== UNKNOWN && digest !== this.#digests[i]) return "no";
      digest = this.#digests[i]!;
      if (this.hasVersions(i)) full = i;
    }
    if (full < 0) return "digests";
    this.result = this.#versions[full];
    this.resultDigest = digest;
    return "versions";
  }

  /** Merges the versions of a contact into the result. */
  mergeIntoResult(index: number): void {
    const versions = this.#versions[index];
    if (versions === undefined || this.#digests[index] === this.resultDigest) return;
    const policy = this.#policy;
    if (this.result === undefined) this.result = versions;
    else {
      const merged = policy.merge(policy.decode(this.result), policy.decode(versions));
      this.result = policy.encode(merged);
    }
    this.resultDigest = computeVersionsDigest(this.result);
  }
}
