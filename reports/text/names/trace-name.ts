// Names a trace whose path, such as /dev/fd/63, says nothing to the reader.

/** In another process these names mean something else, even if they lead to a regular file. */
export const DESCRIPTOR_PATH = /^\/(dev\/stdin|(dev|proc\/self)\/fd\/\d+)$/;

/** Returns undefined if the trace has a name of its own. */
export function namePipedTrace(file: string): string | undefined {
  return DESCRIPTOR_PATH.test(file) ? "a trace from a pipe" : undefined;
}
