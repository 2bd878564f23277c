/**
 * Follows the runbook for a move. A transactional producer, a consumer group, Kafka Streams and Flink move from Apache Kafka under load,
 * while brokers are killed on both sides. The numbers that the producer has committed are the oracle.
 */
import { rm, writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFailed, test } from 'vitest';
import { type Client, connect } from '../../../src/client/index.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { Runbook } from '../../runbooks/runbook.ts';
import { brokers, endCluster, kill, lastLogLines, start, startCluster } from '../cluster.ts';
import { compile, JAVA, jarsOf, javaCommand, KAFKA_VERSION } from '../java/jvm.ts';
import { RealKafka } from '../java/real-kafka.ts';
import { Shell } from '../java/shell.ts';
import { Running } from '../running.ts';

const FLINK = join(import.meta.dirname, '../flink');
const opened = new AsyncDisposableStack();
const files = opened.use(new TemporaryDirectory());
const runbook = new Runbook('docs/runbooks/move-from-kafka.md');
let kafka: RealKafka;
let client: Client;
let flink: string[];

beforeAll(async () => {
  await startCluster();
  opened.defer(endCluster);
  const jars = await jarsOf(join(FLINK, 'pom.xml'));
  await compile(FLINK, jars, files.join('classes'));
  const path = [join(jars, '*'), files.join('classes')].join(delimiter);
  flink = [...JAVA, '--add-opens=java.base/java.util=ALL-UNNAMED', `-Djava.io.tmpdir=${files.path}`, '-cp', path, 'MovingJob'];
  kafka = opened.use(await RealKafka.start([], { brokers: 3 }));
  runbook.use({ bootstrap: brokers().join(','), names: { 'kafka-1:9092': kafka.bootstrap } });
  await using shell = await Shell.open(() => kafka.bootstrap.split(','));
  for (const topic of ['orders', 'counts', 'copies']) await shell.run('TopicCommand', ['--create', '--topic', topic, '--partitions', '3']);
  client = opened.use(await connect({ bootstrap: brokers() }));
}, 600_000);
afterAll(() => opened.disposeAsync());

class Applications {
  readonly java: Running;
  readonly flink: Running;

  private constructor(java: Running, job: Running) {
    this.java = java;
    this.flink = job;
    onTestFailed(() =>
      console.log([java.said.replace(/^(sent|billed) .*\n/gm, '').slice(-6_000), job.said.slice(-6_000), lastLogLines()].join('\n')),
    );
  }

  static async start(bootstrap: string, first: number, ...savepoint: string[]): Promise<Applications> {
    await rm(files.join('stop'), { force: true });
    const command = await javaCommand(KAFKA_VERSION, 'tools', join(import.meta.dirname, 'Applications.java'));
    const java = new Running('env', [...command, bootstrap, files.path, String(first)]);
    return new Applications(java, new Running('env', [...flink, bootstrap, files.path, ...savepoint]));
  }

  numbers(word: 'sent' | 'billed'): number[] {
    return Array.from(this.java.out.matchAll(new RegExp(`^${word} (-?\\d+)$`, 'gm')), ([, number]) => Number(number));
  }

  get sent(): number {
    return this.numbers('sent').at(-1) ?? 0;
  }

  async until(condition: () => boolean | Promise<boolean>): Promise<void> {
    await this.java.until(async () => this.flink.hasEnded || (await condition()));
    expect(this.flink.hasEnded, 'Flink runs').toBe(false);
  }

  /** Waits until all four have worked on, as far as Flotilla shows it. */
  async goOn(): Promise<void> {
    await this.java.printsMoreThan(20);
    const goal = this.sent;
    await this.until(async () => Math.min((await committed('counts')).length, (await committed('copies')).length) >= goal);
  }

  /** Resolves with Flink's savepoint. */
  async stop(): Promise<string> {
    await writeFile(files.join('stop'), '');
    const [java, job] = await Promise.all([this.java.finished, this.flink.finished]);
    expect([java.code, job.code]).toEqual([0, 0]);
    return /^savepoint (.*)$/m.exec(job.out)?.[1] ?? '';
  }
}

async function committed(topic: string): Promise<string[]> {
  const values: string[] = [];
  for await (const { value } of client.consumer({ topics: [topic], from: 'beginning', until: 'end', isolation: 'read_committed' }))
    values.push(Buffer.from(value ?? '').toString());
  await new Promise((resolve) => setTimeout(resolve, 250));
  return values;
}

const sorted = (numbers: Iterable<number>) => [...numbers].sort((a, b) => a - b);

test('four kinds of applications go on at the new address, and neither lose nor repeat a record', { timeout: 1_500_000 }, async () => {
  const before = await Applications.start(kafka.bootstrap, 0);
  await before.java.says(/^billed /m);
  expect(await runbook.run('Check the source')).toMatchObject({ code: 0, out: expect.stringContaining('would copy') });
  expect(await runbook.run('Create the link')).toMatchObject({ code: 0, out: expect.stringContaining('created old') });
  await before.goOn();
  for (const id of [1, 2]) {
    await Promise.all([kafka.killBroker(id), kill(id + 1)]);
    await before.goOn();
    await Promise.all([kafka.startBroker(id), start(id + 1)]);
  }
  expect(await runbook.run('Wait for the copy')).toMatchObject({ code: 0, out: expect.stringMatching(/orders .*copying/) });
  expect(await runbook.run('Promote')).toMatchObject({ code: 1, err: expect.stringContaining('still gets writes') });

  const savepoint = await before.stop();
  expect(before.numbers('billed').length, 'the readers have a backlog').toBeLessThan(before.sent);
  expect(await runbook.run('Promote')).toMatchObject({ code: 0, out: expect.stringContaining('promoted 5 topics') });

  const after = await Applications.start(brokers().join(','), before.sent, savepoint);
  await after.java.says(/^sent /m);
  await after.goOn();
  await kill(1);
  await after.goOn();
  await start(1);
  expect(await runbook.run('Wait for the copy')).toMatchObject({ code: 0, out: expect.stringMatching(/orders .*promoted/) });
  expect(await runbook.run('Afterwards')).toMatchObject({ code: 0, out: expect.stringContaining('deleted old') });
  await writeFile(files.join('enough'), '');
  await after.java.says(/^done$/m);
  const all = Array.from({ length: after.sent }, (_, number) => number);
  await after.until(async () => Math.min((await committed('counts')).length, (await committed('copies')).length) >= all.length);
  await after.until(() => new Set([...before.numbers('billed'), ...after.numbers('billed')]).size >= all.length);
  await after.stop();

  expect(sorted((await committed('orders')).map(Number))).toEqual(all);
  expect(sorted((await committed('copies')).map(Number))).toEqual(all);
  // A plain group may repeat records when it loses its coordinator, but none across the move.
  expect(sorted([...new Set(before.numbers('billed')), ...new Set(after.numbers('billed'))])).toEqual(all);
  const counts = (await committed('counts')).map((line) => line.split(' ').map(Number));
  expect(sorted(counts.map(([number = -1]) => number))).toEqual(all);
  for (const [, group] of Map.groupBy(counts, ([number = 0]) => number % 10))
    expect(group.map(([, count]) => count)).toEqual(group.map((_, at) => at + 1));
});
