/**
 * Worker data for counting a thread's table images: the lsm tables that it holds fully in memory,
 * decompressed. Import this module before the engine.
 */

import { workerData } from "node:worker_threads";
import { Table } from "../../../engines/lsm/table/table.ts";

export interface CountedData {
  /** One counter per thread. `threadIndex` selects the counter of this thread. */
  readonly images: Int32Array<SharedArrayBuffer>;
  readonly threadIndex: number;
}

const { images, threadIndex } = workerData as CountedData;
const { installImage, dropImage } = Table.prototype;

Table.prototype.installImage = function (parts): void {
  installImage.call(this, parts);
  Atomics.add(images, threadIndex, 1);
};

Table.prototype.dropImage = function (): void {
  if (this.image !== undefined) Atomics.sub(images, threadIndex, 1);
  dropImage.call(this);
};
