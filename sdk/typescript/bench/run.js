// Compares the client with a bare loop over the generated stubs, and measures a follower's memory. It needs gesta in
// PATH, and exits with status 1 if a target is missed.
//
//	npm run bench -- [--seconds 3] [--rounds 5] [--callers 64] [--events 1000000]

import { randomUUID } from "node:crypto";
import { parseArgs } from "node:util";

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import * as grpc from "@grpc/grpc-js";
import { server } from "gestadb/testing";

import { Log } from "../dist/gen/gesta/v1/log_pb.js";

const MIN_RATIO = 0.8;
const MAX_GROWTH_MIB = 16;
const EVENTS_PER_READ = 100;

const defaults = { seconds: "3", rounds: "5", callers: "64", events: "1000000" };
const { values } = parseArgs({ options: Object.fromEntries(Object.entries(defaults).map(([name, value]) => [name, { type: "string", default: value }])) });
const { seconds, rounds, callers, events } = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, Number(value)]));

const data = { customer: "customer-1234", sku: "sku-5678", quantity: 3, price: 1999, note: "leave it at the back door" };
const batch = (length) => Array.from({ length }, () => ({ type: "Placed", data }));
const median = (numbers) => numbers.toSorted((a, b) => a - b)[numbers.length >> 1];

/** Returns the operations of a program that uses only gRPC and the stubs. It does not parse the events' JSON. */
function bare(channel) {
  const stub = ({ parent, name, input, output }) => [
    `/${parent.typeName}/${name}`,
    (message) => Buffer.from(toBinary(input, create(input, message))),
    (bytes) => fromBinary(output, bytes),
  ];
  const [append, read] = [stub(Log.method.append), stub(Log.method.read)];
  return {
    append: (key) =>
      new Promise((resolve, reject) => {
        const event = { id: randomUUID(), type: "Placed", contentType: "application/json", data: Buffer.from(JSON.stringify(data)) };
        channel.makeUnaryRequest(...append, { streams: [{ topic: "appends", key, events: [event] }] }, (error) => (error ? reject(error) : resolve(1)));
      }),
    async read(key) {
      let count = 0;
      for await (const frame of channel.makeServerStreamRequest(...read, { scope: { case: "stream", value: { topic: "reads", key } } })) count += frame.events.length;
      return count;
    },
  };
}

function sdk(db) {
  return {
    async append(key) {
      await db.append("appends", key, [{ type: "Placed", data }]);
      return 1;
    },
    async read(key) {
      let count = 0;
      for await (const event of db.read({ topic: "reads", key })) if (event.data) count++;
      return count;
    },
  };
}

/** Returns the events per second of concurrent callers. */
async function throughput(operation, duration) {
  const began = performance.now();
  let count = 0;
  const caller = async (_, i) => {
    while (performance.now() - began < duration * 1000) {
      const done = await operation(`key-${i}`);
      count += done;
    }
  };
  await Promise.all(Array.from({ length: callers }, caller));
  return (count * 1000) / (performance.now() - began);
}

async function compare(name, operations) {
  for (const operation of Object.values(operations)) await throughput(operation, seconds); // warms up the JIT compiler
  const ratios = [];
  for (let round = 1; round <= rounds; round++) {
    const rates = {};
    for (const side of round % 2 ? ["bare", "sdk"] : ["sdk", "bare"]) rates[side] = await throughput(operations[side], seconds);
    ratios.push(rates.sdk / rates.bare);
    console.log(`${name}, round ${round}: bare ${rates.bare.toFixed(0)} events/s, SDK ${rates.sdk.toFixed(0)} events/s`);
  }
  report(`${name}: median ratio ${median(ratios).toFixed(2)}, target at least ${MIN_RATIO}`, median(ratios) >= MIN_RATIO);
}

/** Samples the memory in use after each tenth of the events. */
async function follow(db) {
  for (let written = 0; written < events; written += 1000) await db.append("followed", `key-${written % 64_000}`, batch(1000), { id: String(written) });
  const samples = [];
  let count = 0;
  for await (const event of db.read({ topic: "followed" }, { follow: true })) {
    if (event.data && ++count % Math.ceil(events / 10) === 0) {
      globalThis.gc();
      const { heapUsed, external, rss } = process.memoryUsage();
      samples.push((heapUsed + external) / 2 ** 20);
      console.log(`follower, ${count} events: ${samples.at(-1).toFixed(1)} MiB in use, RSS ${(rss / 2 ** 20).toFixed(0)} MiB`);
    }
    if (count === events) break;
  }
  const growth = Math.max(...samples) - samples[0];
  report(`follower: memory grew by ${growth.toFixed(1)} MiB, target at most ${MAX_GROWTH_MIB}`, growth <= MAX_GROWTH_MIB);
}

function report(line, met) {
  console.log(`${line}: ${met ? "met" : "MISSED"}`);
  if (!met) process.exitCode = 1;
}

const node = await server({ client: { timeoutMs: 60_000 } });
const channel = new grpc.Client(node.address, grpc.credentials.createInsecure(), { "grpc.enable_retries": 0, "grpc.enable_channelz": 0 });
try {
  const [stubs, client] = [bare(channel), sdk(node.client)];
  await client.append("first"); // creates the topic
  for (let i = 0; i < callers; i++) await node.client.append("reads", `key-${i}`, batch(EVENTS_PER_READ));
  await compare("appends", { bare: stubs.append, sdk: client.append });
  await compare("reads", { bare: stubs.read, sdk: client.read });
  await follow(node.client);
} finally {
  channel.close();
  await node.stop();
}
