// The background job (compactor.ts) that decompresses a table into an in-memory image
// (table-image.ts).

import type { FileSystem } from "../../storage/filesystem.ts";
import { EntryRun } from "../table/entry-run.ts";
import { TableFeeder } from "../table/entry-source.ts";
import { Table } from "../table/table.ts";
import { ImageBuilder } from "../table/table-image.ts";
import type { JobSteps, UnpackJob } from "./job.ts";

const READ_AHEAD_BYTES = 512 * 1024;

export function* unpackTable({ dir, tableId }: UnpackJob, fileSystem: FileSystem): JobSteps {
  const table = Table.openForJob(fileSystem, dir, tableId);
  let bytesRead = 0;
  const feeder = new TableFeeder([table], {
    reverse: false,
    start: undefined,
    aheadBytesMax: READ_AHEAD_BYTES,
    onRead: (bytes) => {
      bytesRead += bytes;
    },
  });
  try {
    const image = new ImageBuilder(table.metadata);
    for (const run = new EntryRun(); feeder.fill(run);) {
      image.add(run);
      yield run.values.length;
    }
    return { tables: [], bytesRead, bytesWritten: 0, image: image.finish() };
  } finally {
    table.close();
  }
}
