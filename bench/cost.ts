/**
 * `node bench/cost.ts --beside DIRECTORY` compares the brokers' CPU time per GB and per single record with that of another checkout. The
 * other checkout needs its node_modules. Each cluster is used through its own checkout's SDK, so the rate compares the SDKs too.
 *
 * A machine's speed changes from second to second, and V8's optimized code varies by a few percent between processes. Each pair therefore
 * uses two fresh clusters, which take short turns. The cluster that starts first costs up to a tenth more, so the checkouts take turns at
 * that too: use an even number of pairs. Put TMPDIR in memory to leave the disk out of the measurement.
 *
 *   --pairs N        number of pairs (default 10)
 *   --megabytes N    MB produced per turn (default 32)
 *   --records N      records sent one at a time per turn (default 400)
 *   --data NAME      the records to produce: flights (88 bytes), documents (1 KiB of JSON) or random (default)
 *   --compression C  the producer's compression (default none)
 *   --json           print one object at the end
 */
import { resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { parseArgs } from 'node:util';
import { must } from '../src/base/assert.ts';
import type { Client, Producer, ProducerOptions } from '../src/client/index.ts';
import * as ownSdk from '../src/client/index.ts';
import { DevCluster } from '../test/dev-cluster.ts';
import { dataSets } from './compression/data.ts';
import { Figures, median, sum } from './figures.ts';
import { makeTopic, measureLatency, RECORD_BYTES } from './measures.ts';

const BROKERS = [1, 2, 3];
const TURNS = 10;
/** Enough for V8 to optimize the produce path. */
const WARM_BYTES = 200e6;
const WARM_RECORDS = 2000;

const { values } = parseArgs({
  options: {
    beside: { type: 'string' },
    pairs: { type: 'string', default: '10' },
    megabytes: { type: 'string', default: '32' },
    records: { type: 'string', default: '400' },
    data: { type: 'string', default: 'random' },
    compression: { type: 'string', default: 'none' },
    json: { type: 'boolean', default: false },
  },
});
if (values.beside === undefined) throw new Error('Name the checkout to compare with: --beside DIRECTORY.');
const turnBytes = Number(values.megabytes) * 1e6;
const turnRecords = Number(values.records);
const data = must(
  (await dataSets()).find(({ name }) => name === values.data),
  '--data must name a data set',
);
const compression = values.compression as ProducerOptions['compression'];

/** Produces the data set in a loop, until its values add up to `bytes`. */
async function produce(client: Client, bytes: number): Promise<void> {
  await using producer = client.producer({ compression });
  for (let sent = 0; sent * data.valueBytes < bytes; await producer.ready())
    for (const end = sent + 256; sent < end; sent++) producer.enqueue('load', must(data.records[sent % data.records.length], 'a record'));
  await producer.flush();
}

/** A fresh cluster, and the CPU seconds that its brokers have used in total. */
class Measured implements AsyncDisposable {
  readonly #cluster: DevCluster;
  readonly #client: Client;
  readonly #producer: Producer;
  readonly #value = new Uint8Array(RECORD_BYTES);
  #produce = { seconds: 0, bytes: 0, elapsedMs: 0 };
  #single = { seconds: 0, records: 0 };

  private constructor(cluster: DevCluster, client: Client) {
    this.#cluster = cluster;
    this.#client = client;
    this.#producer = client.producer();
  }

  static async start(root?: string): Promise<Measured> {
    const cluster = await DevCluster.start({ quiet: true, ...(root !== undefined && { root }) });
    const sdk: typeof ownSdk = root === undefined ? ownSdk : await import(pathToFileURL(resolve(root, 'src/client/index.ts')).href);
    const client = await sdk.connect({ bootstrap: cluster.bootstrap });
    for (const topic of ['load', 'single']) await makeTopic(client, topic);
    await produce(client, WARM_BYTES);
    await measureLatency(client, 'single', WARM_RECORDS);
    return new Measured(cluster, client);
  }

  get perGB(): number {
    return (this.#produce.seconds / this.#produce.bytes) * 1e9;
  }

  get megabytesPerSecond(): number {
    return this.#produce.bytes / 1e3 / this.#produce.elapsedMs;
  }

  get perRecord(): number {
    return this.#single.seconds / this.#single.records;
  }

  async produce(): Promise<void> {
    const before = this.#cpuSeconds();
    const sinceMs = performance.now();
    await produce(this.#client, turnBytes);
    this.#produce.elapsedMs += performance.now() - sinceMs;
    this.#produce.bytes += turnBytes;
    this.#produce.seconds += this.#cpuSeconds() - before;
  }

  async sendSingles(): Promise<void> {
    const before = this.#cpuSeconds();
    for (let i = 0; i < turnRecords; i++) await this.#producer.send('single', { value: this.#value, partition: 0 });
    this.#single.records += turnRecords;
    this.#single.seconds += this.#cpuSeconds() - before;
  }

  #cpuSeconds(): number {
    return sum(BROKERS.map((broker) => this.#cluster.usage(broker)?.cpuSeconds ?? Number.NaN));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#client.close();
    await this.#cluster[Symbol.asyncDispose]();
  }
}

const figures = new Figures(values.json);
const pairs: { readonly own: Measured; readonly other: Measured }[] = [];
for (let pair = 1; pair <= Number(values.pairs); pair++) {
  const isOwnFirst = pair % 2 === 1;
  await using first = await Measured.start(isOwnFirst ? undefined : values.beside);
  await using second = await Measured.start(isOwnFirst ? values.beside : undefined);
  const [own, other] = isOwnFirst ? [first, second] : [second, first];
  for (let turn = 0; turn < TURNS; turn++) {
    // Alternate the order, because the first cluster affects the state of the machine for the second.
    const order = turn % 2 === 0 ? [first, second] : [second, first];
    for (const each of order) await each.produce();
    for (const each of order) await each.sendSingles();
  }
  pairs.push({ own, other });
  figures.say(
    `pair ${pair}: ${(own.perGB / other.perGB).toFixed(3)} for a GB, ${(own.perRecord / other.perRecord).toFixed(3)} for a record`,
  );
}
figures.note("brokers' CPU seconds per GB", median(pairs.map(({ own }) => own.perGB)));
figures.note("brokers' CPU milliseconds per single record", 1000 * median(pairs.map(({ own }) => own.perRecord)));
/** The geometric mean of the pairs' ratios, in which the effect of starting first cancels out. */
const ratio = (of: (cluster: Measured) => number) =>
  Math.exp(sum(pairs.map(({ own, other }) => Math.log(of(own) / of(other)))) / pairs.length);
const compared: Record<string, (cluster: Measured) => number> = {
  'per GB': ({ perGB }) => perGB,
  'per single record': ({ perRecord }) => perRecord,
  'produce rate': ({ megabytesPerSecond }) => megabytesPerSecond,
};
for (const [name, of] of Object.entries(compared)) figures.note(`${name}, beside the other (geometric mean of pairs)`, ratio(of));
figures.end();
