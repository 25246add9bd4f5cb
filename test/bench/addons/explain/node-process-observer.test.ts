import { EventEmitter } from "node:events";
import { expect, it } from "vitest";
import {
  type NodeCommand,
  NodeProcessObserver,
} from "../../../../bench/addons/explain/node-process-observer.ts";

class FakeNode extends EventEmitter {
  connected = true;
  isSilent = false;
  readonly commands: string[] = [];

  send({ command }: NodeCommand): void {
    this.commands.push(command);
    if (this.isSilent || !this.connected) return;
    const reply = { replyTo: command, buckets: [{ index: 1, requests: 1, waits: [] }] };
    queueMicrotask(() => this.emit("message", reply));
  }
}

it("gives a note for nodes that exit, pause, hang or start during the run", async () => {
  const timeouts = new Set<() => void>();
  const observer = new NodeProcessObserver({
    after: (_, callback) => {
      timeouts.add(callback);
      return () => void timeouts.delete(callback);
    },
  });
  const [killed, paused, hung, late] = Array.from({ length: 4 }, () => new FakeNode());
  for (const [i, node] of [killed, paused, hung].entries()) observer.addNode(`n${i + 1}`, node!);
  await observer.start();
  observer.beginMeasurement();
  killed!.connected = false;
  paused!.isSilent = hung!.isSilent = true;
  observer.setPaused("n2", true);
  observer.addNode("n4", late!);
  observer.endMeasurement();
  const stopping = observer.stop();
  // Only the hung node and the healthy one are awaited.
  expect(timeouts.size).toBe(2);
  [...timeouts][0]!();
  expect((await stopping).notes).toEqual([
    expect.stringContaining("n1 exited"),
    expect.stringContaining("n2 was still paused"),
    expect.stringContaining("n3 did not respond"),
    expect.stringContaining("n4 started during the run"),
  ]);
  expect(late!.commands).toEqual(["start", "begin", "end", "stop"]);
});
