/**
 * `node bench/connect/many.ts` measures a worker with many small connectors. Each pair of a file source and a file sink copies a line a
 * second. Then two pairs copy at full speed, beside the others. It reads /proc, so it needs Linux.
 *
 *   --connectors N   (default 50)
 *   --seconds N      how long all are quiet (default 60)
 *   --lines N        what each of the busy pairs copies in a round (default 500,000)
 *   --rounds N       of which the median counts; 0 leaves them out (default 3)
 *   --code FOLDER    the checkout that the worker runs (default: this one)
 *   --smoke          use small sizes to check that it works; the figures mean nothing
 *   --json           print one object at the end
 */
import { appendFileSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { connect } from '../../src/client/index.ts';
import { TemporaryDirectory } from '../../test/processes.ts';
import { numberFlag, PeerError, runBenchmark } from '../command.ts';
import { Figures, median } from '../figures.ts';
import { startFlotilla } from '../peers/flotilla.ts';
import { pause, readyAfter } from '../processes.ts';
import { noteResident } from '../resident.ts';
import { SqlWorker } from '../sql/worker.ts';
import { LINE_BYTES, lines } from './lines.ts';

interface Copy {
  readonly input: string;
  readonly output: string;
  written: number;
}

const text = { type: 'string' } as const;
const flag = { type: 'boolean', default: false } as const;
const { values } = parseArgs({
  options: { connectors: text, seconds: text, lines: text, rounds: text, code: text, smoke: flag, json: flag },
});
const connectors = numberFlag('connectors', values.connectors ?? (values.smoke ? '6' : '50'), 2);
const seconds = numberFlag('seconds', values.seconds ?? (values.smoke ? '1' : '60'), 1);
const burst = numberFlag('lines', values.lines ?? (values.smoke ? '2000' : '500000'), 1);
const rounds = numberFlag('rounds', values.rounds ?? (values.smoke ? '1' : '3'), 0);
const figures = new Figures(values.json);

await using cluster = await startFlotilla();
await using client = await connect({ bootstrap: cluster.bootstrap });
using directory = new TemporaryDirectory();

await runBenchmark(async () => {
  mkdirSync(directory.join('files'));
  await using worker = await SqlWorker.start({
    bootstrap: cluster.bootstrap,
    directory: directory.join('worker'),
    nodeFlags: [],
    settings: [`flotilla.connect.file.roots=${directory.join('files')}`],
    checkout: values.code,
  });
  const copies: Copy[] = [];
  for (let at = 0; at < connectors / 2; at++) copies.push(await startCopy(worker, `lines-${at}`));
  await copy(copies, 1);
  await noteResident(figures, `${2 * copies.length} quiet connectors`, worker.pid, async () => {
    for (let second = 0; second < seconds; second++) await Promise.all([copy(copies, 1), pause(1000)]);
  });
  // These two pairs begin in the same threads.
  const busy = copies.filter((_, at) => at === 0 || at === 2);
  const rates: number[] = [];
  for (let round = 0; round < rounds; round++) rates.push((1000 * burst * busy.length) / (await copy(busy, burst)));
  if (rounds > 0) figures.note('two busy pairs among them, records a second', Math.round(median(rates)));
  for (const { output, written } of copies)
    if (!readFileSync(output).equals(lines(0, written))) throw new PeerError(`${output} differs from its original.`);
  figures.end();
});

async function startCopy(worker: SqlWorker, topic: string): Promise<Copy> {
  const input = directory.join(`files/${topic}-in`);
  const output = directory.join(`files/${topic}-out`);
  for (const file of [input, output]) writeFileSync(file, '');
  await client.admin.createTopic({ name: topic, partitions: 1 });
  await worker.createConnector(`${topic}-in`, { 'connector.class': 'FileStreamSource', file: input, topic });
  await worker.createConnector(`${topic}-out`, { 'connector.class': 'FileStreamSink', file: output, topics: topic });
  return { input, output, written: 0 };
}

/** Appends lines to each input, and returns the milliseconds until all have arrived. */
function copy(copies: readonly Copy[], count: number): Promise<number> {
  for (const each of copies) {
    appendFileSync(each.input, lines(each.written, count));
    each.written += count;
  }
  return readyAfter(async () => copies.every(({ output, written }) => statSync(output).size >= written * LINE_BYTES));
}
