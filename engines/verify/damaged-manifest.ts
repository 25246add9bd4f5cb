// Recovers the names and lengths of files from a damaged manifest.
//
//  1. A single changed byte is located through the checksum (changed-byte.ts), which restores the
//     entire manifest.
//  2. With more damage, every well-formed line still yields a file and its length. But there is no
//     way to know whether there were more files, or longer ones.

import { findByteCorrections } from "../storage/log/changed-byte.ts";
import { formatChecksumLine, type ManifestEntry } from "../storage/manifest.ts";

const LINES = /^(\d{6,10}\.(?:log|snap|sst|val)) (\d+|open)(?: ([0-6]))?$/gm;
const CHECKSUM_LINE = /^checksum [0-9a-f]{8}\n$/;
const CHECKSUM_LINE_BYTES = 18;
/** The lines that are not entries: the header, the checksum, and the empty string after it. */
const NON_ENTRY_LINES = 3;

/** Returns the entries of a manifest with one changed byte, or undefined if it has more damage. */
export function correctManifestEntries(manifest: Uint8Array): readonly ManifestEntry[] | undefined {
  for (const text of generateCorrections(manifest)) {
    const entries = parseReadableEntries(text);
    // A wrong correction may match the checksum by chance, but is unlikely to leave all lines
    // valid.
    if (entries.length === text.split("\n").length - NON_ENTRY_LINES) return entries;
  }
  return undefined;
}

/** Returns the entries of all well-formed lines. A wrong digit goes undetected. */
export function parseReadableEntries(text: string): readonly ManifestEntry[] {
  return [...text.matchAll(LINES)].map(([, name = "", size, level]) => {
    const sizeBytes = size === "open" ? undefined : Number(size);
    return { name, sizeBytes, ...(level === undefined ? {} : { level: Number(level) }) };
  });
}

function* generateCorrections(manifest: Uint8Array): Generator<string> {
  const text = decodeLatin1(manifest);
  const bodyBytes = Math.max(0, manifest.length - CHECKSUM_LINE_BYTES);
  const body = text.slice(0, bodyBytes);
  const line = text.slice(bodyBytes);
  const expectedLine = formatChecksumLine(body);
  const mismatches = [...expectedLine].filter((character, i) => character !== line[i]);
  if (mismatches.length === 1) yield body + expectedLine;
  if (!CHECKSUM_LINE.test(line)) return;
  const checksum = Number.parseInt(line.slice("checksum ".length), 16);
  for (const { at, byte } of findByteCorrections(manifest.subarray(0, bodyBytes), 0, checksum)) {
    yield body.slice(0, at) + String.fromCharCode(byte) + body.slice(at + 1) + line;
  }
}

/** Decodes each byte as one character. */
export function decodeLatin1(bytes: Uint8Array): string {
  return new TextDecoder("latin1").decode(bytes);
}
