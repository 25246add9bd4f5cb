// The thread of decompress.ts.

import { workerData } from "node:worker_threads";
import zlib from "node:zlib";
import {
  CHANNEL_DATA_BYTES,
  ChannelState,
  type Compression,
  DecompressChannel,
} from "./decompress-channel.ts";

/** The largest window that `zstd --long` can write; the library's default limit is 27. */
const ZSTD_WINDOW_LOG_MAX = 31;

const { memory, compression } = workerData as {
  memory: SharedArrayBuffer;
  compression: Compression;
};
const channel = new DecompressChannel(memory);
const options = { chunkSize: CHANNEL_DATA_BYTES / 4 };
const params = { [zlib.constants.ZSTD_d_windowLogMax]: ZSTD_WINDOW_LOG_MAX };
const stream =
  compression === "gzip"
    ? zlib.createGunzip(options)
    : zlib.createZstdDecompress({ ...options, params });
let inputBytes = 0;

function request(state: ChannelState, data?: Uint8Array): void {
  channel.send(state, data);
  channel.waitForChange(state);
}

function feed(error?: Error | null): void {
  if (error) return;
  // The stream ignores what follows the archive, and ends by itself.
  if (stream.bytesWritten < inputBytes) return;
  request(ChannelState.needsInput);
  const input = Buffer.from(channel.data);
  inputBytes += input.length;
  if (input.length === 0) stream.end();
  else stream.write(input, feed);
}

stream.on("data", (chunk: Buffer) => request(ChannelState.output, chunk));
stream.on("end", () => {
  channel.send(stream.bytesWritten < inputBytes ? ChannelState.trailing : ChannelState.complete);
});
stream.on("error", ({ code, message }: NodeJS.ErrnoException) => {
  if (code === "Z_BUF_ERROR") channel.send(ChannelState.truncated);
  else channel.send(ChannelState.failed, Buffer.from(message));
});
feed();
