// Decompresses gzip and zstd chunk by chunk, synchronously. node:zlib streams only asynchronously,
// and its synchronous functions hold the whole output twice, so a thread runs the stream while the
// caller blocks.

import { Worker } from "node:worker_threads";
import {
  CHANNEL_DATA_BYTES,
  ChannelState,
  type Compression,
  DecompressChannel,
} from "./decompress-channel.ts";
import { InputError } from "./input-limits.ts";

/** A blocked caller receives no events, so only a timeout shows that the thread has died. */
const THREAD_TIMEOUT_MS = 120_000;

/** How an archive ended: `trailing` means that other data follows it. */
export type ArchiveEnd = "complete" | "truncated" | "trailing";

/**
 * Recognises the magic numbers of gzip (RFC 1952), and of zstd's frames and skippable frames
 * (RFC 8878). pzstd starts its files with a skippable frame.
 */
export function detectCompression(start: Buffer): Compression | undefined {
  const magic = start.toString("hex", 0, 4);
  if (magic.startsWith("1f8b")) return "gzip";
  return /^(28b52ffd|5.2a4d18)/.test(magic) ? "zstd" : undefined;
}

/**
 * Yields the content of all members or frames. Each chunk is valid until the next one.
 *
 * @param input has chunks of at most 1 MiB
 */
export function* decompress(
  compression: Compression,
  input: Iterator<Uint8Array, undefined>,
): Generator<Buffer, ArchiveEnd> {
  const channel = new DecompressChannel();
  const output = Buffer.alloc(CHANNEL_DATA_BYTES);
  const thread = new Worker(new URL("./decompress-thread.ts", import.meta.url), {
    workerData: { memory: channel.memory, compression },
    // Flags such as --input-type or those of a profiler are meant for the main thread.
    execArgv: [],
  });
  thread.unref();
  try {
    for (;;) {
      // A stopped process (Ctrl-Z) also runs into the timeout, so the thread gets a second one.
      channel.waitForChange(ChannelState.reply, THREAD_TIMEOUT_MS / 2);
      const state = channel.waitForChange(ChannelState.reply, THREAD_TIMEOUT_MS / 2);
      if (state === ChannelState.needsInput) {
        channel.send(ChannelState.reply, input.next().value);
      } else if (state === ChannelState.output) {
        const { data } = channel;
        output.set(data);
        channel.send(ChannelState.reply);
        yield output.subarray(0, data.length);
      } else {
        return toArchiveEnd(state, compression, channel.data);
      }
    }
  } finally {
    void thread.terminate();
  }
}

function toArchiveEnd(state: ChannelState, compression: Compression, data: Uint8Array): ArchiveEnd {
  if (state === ChannelState.complete) return "complete";
  if (state === ChannelState.truncated) return "truncated";
  if (state === ChannelState.trailing) return "trailing";
  if (state === ChannelState.reply)
    throw new InputError(`could not be decompressed in a thread; run ${compression} -d first`);
  const cause = Buffer.from(data).toString();
  throw new InputError(`is a damaged ${compression} archive (${cause}); copy or record it again`);
}
