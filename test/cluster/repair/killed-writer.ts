// A node on the real file system. As a program, it writes until it kills its own process.

import type { FileSystem } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { MemoryDisk } from "../../../engines/storage/memory-disk/memory-disk.ts";
import { type EntropyNode, SmallNetwork } from "./small-network.ts";

class RealDisk extends MemoryDisk {
  override mount(): FileSystem {
    return nodeFileSystem;
  }
}

export function openRealNode(engine: string, dir: string): Promise<EntropyNode> {
  return new SmallNetwork({ seed: 1, engine, dir }).open("a", new RealDisk());
}

if (import.meta.main) {
  const node = await openRealNode(process.argv[2]!, process.argv[3]!);
  const write = (from: number, count: number) =>
    Promise.all(Array.from({ length: count }, (_, i) => node.put(`k${from + i}`, "v")));
  await write(0, 300);
  await node.network.waitForCheckpoint();
  await write(200, 300);
  await node.remove("k7");
  // The kill comes between the write of a record and the update of the index.
  node.index.stored = (written) => {
    void Promise.resolve(written).then(() => process.kill(process.pid, "SIGKILL"));
  };
  await write(450, 100);
}
