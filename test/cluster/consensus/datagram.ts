// Encodes the datagrams of the simulated clients as JSON, so that traces are readable.

const encoder = new TextEncoder();
const decoder = new TextDecoder();

export function encodeMessage(message: object): Uint8Array {
  return encoder.encode(JSON.stringify(message));
}

/**
 * Decodes the output of `encodeMessage` without validation, since the simulated network does not
 * corrupt datagrams.
 */
export function decodeMessage<Message>(datagram: Uint8Array): Message {
  return JSON.parse(decoder.decode(datagram)) as Message;
}
