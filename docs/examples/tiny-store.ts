// A complete store adapter that keeps each record in its own file. Address: files:///tmp/records.
import { mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import type { Found, ServedKind, ServedStore, StoreClient, StoreUse } from "ringbench/store";
import { STORE_ERRORS, StoreError } from "ringbench/store";

/** Hex file names sort in key order. The suffix distinguishes records from the marker file. */
const toFileName = (key: Uint8Array) => `${Buffer.from(key).toString("hex")}.record`;
const MARKER_FILE = "made-by-ringbench";

/** Resolves to undefined if the file or folder does not exist. */
async function ignoreMissing<T>(work: Promise<T>): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    if ((error as { code?: string }).code === "ENOENT") return undefined;
    throw new StoreError("STORE_REFUSED", String(error), { cause: error });
  }
}

function createClient(dir: string): StoreClient {
  let writes = 0;
  const get = async (key: Uint8Array): Promise<Found> => {
    const value = await ignoreMissing(readFile(join(dir, toFileName(key))));
    return { values: value === undefined ? [] : [value], attempts: 1 };
  };
  const done: Found = { values: [], attempts: 1 };
  return {
    ...STORE_ERRORS, // classifies errors: which come from the store, and which are fatal
    wantsContext: false, // a write overwrites the value, so it needs no causal context
    get,
    getFromAll: get, // there is only one replica
    put: async (key, value) => {
      const file = join(dir, toFileName(key));
      const part = `${file}.${++writes}`; // write, then rename: reads never see a partial record
      await ignoreMissing(writeFile(part, value).then(() => rename(part, file)));
      return done;
    },
    delete: async (key) => {
      await ignoreMissing(rm(join(dir, toFileName(key))));
      return done;
    },
    scan: async (from, limit) => {
      const names = (await readdir(dir)).filter((name) => name.endsWith(".record")).sort();
      const rest = names.filter((name) => name >= toFileName(from));
      const keys = rest.slice(0, limit + 1).map((name) => Buffer.from(name.slice(0, -7), "hex"));
      const page = keys.slice(0, limit);
      const entries = await Promise.all(
        page.map(async (key) => ({ key, values: (await get(key)).values })),
      );
      return { entries, next: keys[limit] };
    },
  };
}

async function connect(address: URL, { space }: StoreUse): Promise<ServedStore> {
  const dir = join(fileURLToPath(`file://${address.pathname}`), `ringbench-${space}`);
  return {
    clients: [createClient(dir)], // logical clients are distributed over these connections
    version: "1",
    copies: 1, // the number of servers that hold each record
    durability: "os",
    notes: [],
    promise: "linearizable", // the consistency guarantee of this store
    // Reports who created the data. The three results are fixed by the ServedStore interface.
    owner: async () => {
      const names = (await ignoreMissing(readdir(dir))) ?? [];
      if (names.length === 0) return "nobody";
      return names.includes(MARKER_FILE) ? "ringbench" : "somebody else";
    },
    claim: async () => {
      await mkdir(dir, { recursive: true });
      await writeFile(join(dir, MARKER_FILE), "");
    },
    hasOrder: async () => true, // the records can be scanned in key order
    clear: () => rm(dir, { recursive: true, force: true }),
    close: async () => {},
  };
}

export const store: ServedKind = {
  name: "files",
  schemes: ["files"],
  connect,
  // The consistency levels, in the store's own terms; the first is the default.
  reads: ["any"],
  writes: ["any"],
};
