// A node of the simulated cluster: it runs the registers on an engine, and serves clients that send
// JSON requests.

import type { VoterLists } from "../../../cluster/consensus/electorate.ts";
import { Registers } from "../../../cluster/consensus/registers.ts";
import type { RegisterAnswer, RetryInfo } from "../../../cluster/consensus/request.ts";
import { ClusterError, type WriteFate } from "../../../cluster/errors.ts";
import { createKeyspace } from "../../../cluster/keyspace.ts";
import type { NodeId, Runtime } from "../../../cluster/runtime.ts";
import type { Process } from "../../../cluster/simulation/world/machine.ts";
import { openStore } from "../../../cluster/simulation/world/stores.ts";
import type { RequestId } from "../../../cluster/versioning/dvv-set.ts";
import type { EngineModule } from "../../../engines/engine.ts";
import { decodeMessage, encodeMessage } from "./datagram.ts";

export interface ClientRequest extends RetryInfo {
  readonly id: RequestId;
  readonly f: "get" | "put" | "cas";
  readonly key: string;
  readonly expected: string | null;
  readonly value: string | null;
  readonly timeoutMs: number;
  /** The number of the attempt, starting at 1. */
  readonly attempt: number;
}

export interface ClientResponse {
  readonly number: number;
  readonly attempt: number;
  readonly value: string | null;
  readonly isSwapped: boolean;
  /**
   * Set only if the request failed: "not-done" if it never takes effect, or "unknown" if it may.
   */
  readonly fate: WriteFate | undefined;
}

export interface RegisterProcessDeps {
  readonly module: EngineModule;
  readonly getVoters: (node: NodeId, key: string) => VoterLists;
  /**
   * One sample key for each distinct list of voters. If undefined, the registers are not given
   * these lists, and a replacement disk does not refill itself by listing its peers' keys.
   */
  readonly sampleKeys: readonly string[] | undefined;
  /** The number of voters of each key. */
  readonly voters: number;
  /** Takes the promise of a background task, and reports an error if the promise rejects. */
  readonly watch: (work: Promise<unknown>) => void;
}

/** The first byte of a JSON request. No message between registers begins with it. */
const BRACE = 0x7b;

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export class RegisterProcess implements Process {
  readonly #runtime: Runtime;
  readonly #deps: RegisterProcessDeps;
  registers: Registers | undefined;
  /** Interns voter lists by their JSON, so that equal lists are the same object. */
  readonly #lists = new Map<string, VoterLists>();
  #allListsJson = "";
  #allLists: readonly VoterLists[] = [];

  constructor(runtime: Runtime, deps: RegisterProcessDeps) {
    this.#runtime = runtime;
    this.#deps = deps;
  }

  async start(): Promise<void> {
    const { module, sampleKeys, voters, watch } = this.#deps;
    const { network } = this.#runtime;
    const registers = new Registers({
      runtime: this.#runtime,
      keyspace: createKeyspace({
        name: "k",
        replicas: { dc1: voters },
        conflicts: "linearizable",
      }),
      getVoters: (key) => this.#getVoters(decoder.decode(key)),
      engine: await openStore(module, this.#runtime, watch),
      dir: "/voter",
      send: (to, payload) => network.send(to, payload),
      watch,
      ...(sampleKeys === undefined ? {} : { lists: () => this.#getAllVoterLists(sampleKeys) }),
    });
    await registers.start();
    this.registers = registers;
    network.onDatagram((from, datagram) => {
      if (datagram[0] !== BRACE) registers.receive(from, datagram);
      else watch(this.#serve(from, registers, decodeMessage<ClientRequest>(datagram)));
    });
  }

  #getVoters(key: string): VoterLists {
    const lists = this.#deps.getVoters(this.#runtime.nodeId, key);
    const text = JSON.stringify(lists);
    const known = this.#lists.get(text) ?? lists;
    this.#lists.set(text, known);
    return known;
  }

  #getAllVoterLists(keys: readonly string[]): readonly VoterLists[] {
    const all = [...new Set(keys.map((key) => this.#getVoters(key)))];
    const text = JSON.stringify(all);
    if (text !== this.#allListsJson) this.#allLists = all;
    this.#allListsJson = text;
    return this.#allLists;
  }

  async #serve(client: NodeId, registers: Registers, request: ClientRequest): Promise<void> {
    const response = await this.#execute(registers, request).then(
      ({ value, isSwapped }): Omit<ClientResponse, "number" | "attempt"> => {
        return { value: decodeOptionalText(value), isSwapped, fate: undefined };
      },
      (error: unknown) => {
        if (!(error instanceof ClusterError)) throw error;
        return { value: null, isSwapped: false, fate: error.fate };
      },
    );
    const { id, attempt } = request;
    this.#runtime.network.send(client, encodeMessage({ number: id.number, attempt, ...response }));
  }

  #execute(registers: Registers, request: ClientRequest): Promise<RegisterAnswer> {
    const { f, id, expected, value, timeoutMs } = request;
    const key = encoder.encode(request.key);
    if (f === "get") return registers.get(key, timeoutMs);
    if (f === "put") return registers.put(key, encodeOptionalText(value), id, timeoutMs, request);
    const expectedAndValue = [encodeOptionalText(expected), encodeOptionalText(value)] as const;
    return registers.compareAndSet(key, ...expectedAndValue, id, timeoutMs, request);
  }
}

export function encodeOptionalText(text: string | null): Uint8Array | undefined {
  return text === null ? undefined : encoder.encode(text);
}

export function decodeOptionalText(bytes: Uint8Array | undefined): string | null {
  return bytes === undefined ? null : decoder.decode(bytes);
}
