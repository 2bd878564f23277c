/**
 * `node bench/connect/resync.ts` measures `connect resync` and `connect verify` for a MySQL table that is copied to Iceberg. It needs
 * Java, Maven, MySQL and `weed`. bench/README.md describes the method.
 *
 *   --only times      the time of a resync and of a verification, to that of the table's first snapshot
 *   --only memory     a new worker's peak memory for a verification in which all rows differ, and for a resync
 *   --rows N          the rows of `times` (default 1,000,000)
 *   --many-rows N     the rows of `memory` (default 10,000,000)
 *   --profile FOLDER  the workers write a CPU profile of each thread there when it ends
 *   --smoke           use small sizes to check that it works; the figures mean nothing
 *   --json            print one object at the end
 */
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { startIceberg } from '../../test/connectors/iceberg/server.ts';
import { numberFlag, runBenchmark } from '../command.ts';
import { chosen, Figures } from '../figures.ts';
import { peakResident } from '../processes.ts';
import { openMysql } from './databases.ts';
import { openFlotillaSide, profilingInto, type Side } from './sides.ts';
import { type Systems, TableCopy } from './table-copy.ts';
import { Worker } from './worker.ts';

const FULL = { rows: 1_000_000, 'many-rows': 10_000_000 };
const SMOKE = { rows: 5_000, 'many-rows': 5_000 };
/** The share of the rows in a first copy, which warms up the worker, the brokers and the catalog. */
const WARM_UP_SHARE = 0.1;

const { values } = parseArgs({
  options: {
    only: { type: 'string' },
    rows: { type: 'string' },
    'many-rows': { type: 'string' },
    profile: { type: 'string' },
    smoke: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
});
// AWS's clients in the workers would look for credentials at a cloud's metadata server.
process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
await runBenchmark(main);

async function main(): Promise<void> {
  const parts = chosen(values.only, ['times', 'memory']);
  const figures = new Figures(values.json);
  await using opened = new AsyncDisposableStack();
  const options = {
    code: join(import.meta.dirname, '../..'),
    nodeOptions: profilingInto(values.profile),
    settings: [],
    compression: 'lz4',
  };
  const side = await openFlotillaSide(options, opened);
  const systems = { database: await openMysql(opened), iceberg: await startIceberg(opened) };
  if (parts.has('times')) await noteTimes(side, systems, figures);
  if (parts.has('memory')) await noteMemory(side, systems, figures);
  figures.end();
}

function size(name: keyof typeof FULL): number {
  return Math.ceil(numberFlag(name, values[name] ?? String((values.smoke ? SMOKE : FULL)[name]), 100));
}

async function noteTimes(side: Side, systems: Systems, figures: Figures): Promise<void> {
  await using worker = await Worker.start(side);
  const measure = async (rows: number) => {
    const copy = await TableCopy.fill(systems, rows);
    const snapshot = await secondsOf(() => copy.snapshot(worker));
    const verify = await secondsOf(() => copy.verify(worker, 'equal'));
    const resync = await secondsOf(() => copy.resync(worker));
    await copy.verify(worker, 'equal');
    await copy.delete(worker);
    return { snapshot, verify, resync };
  };
  if (!values.smoke) await measure(Math.ceil(WARM_UP_SHARE * size('rows')));
  const seconds = await measure(size('rows'));
  for (const [name, value] of Object.entries(seconds)) figures.note(`${name}, seconds`, value);
  figures.note('resync, ratio to the snapshot', seconds.resync / seconds.snapshot, { atMost: 2 });
  figures.note('verify of equal rows, ratio to the snapshot', seconds.verify / seconds.snapshot, { atMost: 1 });
}

/** Each step has a new worker, which also runs both connectors. */
async function noteMemory(side: Side, systems: Systems, figures: Figures): Promise<void> {
  const copy = await TableCopy.fill(systems, size('many-rows'));
  const peakOf = async (work: (worker: Worker) => Promise<void>) => {
    await using worker = await Worker.start(side);
    await work(worker);
    return Math.round(peakResident(worker.pid));
  };
  figures.note('snapshot, peak MB of the worker', await peakOf((worker) => copy.snapshot(worker)));
  await copy.changeAllUnseen();
  const verify = await peakOf((worker) => copy.verify(worker, 'all different'));
  figures.note('verify with all rows different, peak MB of the worker', verify, { atMost: 400 });
  figures.note('resync, peak MB of the worker', await peakOf((worker) => copy.resync(worker)), { atMost: 400 });
  await peakOf((worker) => copy.verify(worker, 'equal'));
}

async function secondsOf(work: () => Promise<void>): Promise<number> {
  const startMs = performance.now();
  await work();
  return (performance.now() - startMs) / 1_000;
}
