/** The number of unpacked tables that each thread has, for tests that import this first. */

import { workerData } from "node:worker_threads";
import { Table } from "../../../engines/lsm/table.ts";

export interface CountedData {
  /** One number for each thread, and the place of this one. */
  readonly images: Int32Array<SharedArrayBuffer>;
  readonly place: number;
}

const { images, place } = workerData as CountedData;
const { installImage, dropImage } = Table.prototype;

Table.prototype.installImage = function (parts): void {
  installImage.call(this, parts);
  Atomics.add(images, place, 1);
};

Table.prototype.dropImage = function (): void {
  if (this.image !== undefined) Atomics.sub(images, place, 1);
  dropImage.call(this);
};
