// Misbehaving clients, used to measure their effect on other clients. Until killed, this program
// holds stalled connections to an address, and sends noise, invalid requests, and requests that
// declare an excessive size.
//
// `node bench/faults/bad-clients.ts HOST:PORT`

import http2 from "node:http2";
import net from "node:net";
import { systemTimer } from "../measure/time/timer.ts";

const STALLED_CONNECTIONS = 300;
const INTERVAL_NS = 10e6;
const METHOD = "/ringbench.v1.KeyValue/Get";
const OVERSIZED_MESSAGE_HEADER = Buffer.from([0, 0x40, 0, 0, 0]);
const MALFORMED_MESSAGE = Buffer.from([0, 0, 0, 0, 3, 0xff, 0xff, 0xff]);

const [address = ""] = process.argv.slice(2);
const { hostname, port } = new URL(`http://${address}`);

function holdStalledConnection(): void {
  const socket = net.connect(Number(port), hostname);
  socket.on("error", () => {});
  socket.on("close", () => systemTimer.after(INTERVAL_NS, holdStalledConnection));
  socket.write("PRI * HT");
}

function sendNoise(): void {
  const socket = net.connect(Number(port), hostname);
  socket.on("error", () => {});
  socket.end("\xff".repeat(2000), "latin1");
}

function openSession(): http2.ClientHttp2Session {
  const opened = http2.connect(`http://${address}`);
  opened.on("error", () => {});
  return opened;
}

let current = openSession();

function sendRequest(body: Buffer): void {
  if (current.closed || current.destroyed) current = openSession();
  const stream = current.request({
    ":method": "POST",
    ":path": METHOD,
    te: "trailers",
    "content-type": "application/grpc",
  });
  stream.on("error", () => {});
  stream.resume();
  stream.end(body);
}

for (let i = 0; i < STALLED_CONNECTIONS; i++) holdStalledConnection();
const sendBadTraffic = (): void => {
  sendNoise();
  sendRequest(OVERSIZED_MESSAGE_HEADER);
  sendRequest(MALFORMED_MESSAGE);
  systemTimer.after(INTERVAL_NS, sendBadTraffic);
};
sendBadTraffic();
