/** Kafka's own tools, which produce and consume with its Java client, against whatever speaks its protocol. */
import { type Peer, PeerError, RECORD_BYTES, recordsToMB } from './system.ts';

const LATENCY_RECORDS = 5000;
const LATENCY_RECORDS_PER_SECOND = 500;

export class JavaClient {
  readonly #tools: Peer;
  readonly #bootstrap: string;

  /** `tools`: the peer whose script runs them. */
  constructor(tools: Peer, bootstrap: string) {
    this.#tools = tools;
    this.#bootstrap = bootstrap;
  }

  async createTopic(topic: string, partitions: number): Promise<void> {
    await this.#tools.run(
      'run',
      'TopicCommand',
      ...['--bootstrap-server', this.#bootstrap, '--create', '--topic', topic, '--partitions', String(partitions)],
    );
  }

  async leaderOf(topic: string): Promise<number> {
    const text = await this.#tools.run('run', 'TopicCommand', '--bootstrap-server', this.#bootstrap, '--describe', '--topic', topic);
    return numberIn(text, /Leader: (\d+)/);
  }

  /** The last line of ProducerPerformance: the whole run. `recordsPerSecond`: -1 for as many as it can. */
  async produce(topic: string, records: number, recordsPerSecond: number, ...settings: string[]): Promise<string> {
    const size = ['--topic', topic, '--num-records', String(records), '--record-size', String(RECORD_BYTES)];
    const producer = ['--throughput', String(recordsPerSecond), '--producer-props', `bootstrap.servers=${this.#bootstrap}`, 'acks=all'];
    const text = await this.#tools.run('run', 'ProducerPerformance', ...size, ...producer, ...settings);
    return text.trim().split('\n').at(-1) ?? '';
  }

  async produceMBs(topic: string, records: number, ...settings: string[]): Promise<number> {
    return recordsToMB(numberIn(await this.produce(topic, records, -1, ...settings), /([\d.]+) records\/sec/));
  }

  /** At 500 records a second, in whole milliseconds as the tool prints them. The first records are left out: they wait for the client's own JVM. */
  async latency(topic: string): Promise<{ readonly p50Ms: number; readonly p99Ms: number }> {
    const warmUp = ['--warmup-records', String(LATENCY_RECORDS)];
    const line = await this.produce(topic, 2 * LATENCY_RECORDS, LATENCY_RECORDS_PER_SECOND, 'linger.ms=0', ...warmUp);
    return { p50Ms: numberIn(line, /([\d.]+) ms 50th/), p99Ms: numberIn(line, /([\d.]+) ms 99th/) };
  }

  /** Without the time of joining a group. */
  async consumeMBs(topic: string, records: number): Promise<number> {
    const args = ['--bootstrap-server', this.#bootstrap, '--topic', topic, '--num-records', String(records), '--timeout', '60000'];
    const text = await this.#tools.run('run', 'ConsumerPerformance', ...args);
    const recordsPerSecond = Number(text.trim().split('\n').at(-1)?.split(',').at(-1));
    if (!(recordsPerSecond > 0)) throw new PeerError(`Kafka's ConsumerPerformance said: ${text}`);
    return recordsToMB(recordsPerSecond);
  }
}

export function numberIn(text: string, pattern: RegExp): number {
  const found = Number(pattern.exec(text)?.[1]);
  if (Number.isNaN(found)) throw new PeerError(`Kafka's tool did not say ${pattern}: ${text}`);
  return found;
}
