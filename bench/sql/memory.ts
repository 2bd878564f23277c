/** Measures how far a worker grows before it refuses a pull query that needs more memory than it may have. */
import { readFileSync } from 'node:fs';
import type { Client } from '../../src/client/index.ts';
import { PeerError } from '../command.ts';
import type { Figures } from '../figures.ts';
import { fill } from '../streams/topics.ts';
import { longOrderOf } from './queries.ts';
import type { SqlWorker } from './worker.ts';

/** Enough for the steps that hold a whole record. */
const RECORDS_PER_MIB = 4_000;
/** A hundred different numbers for each record, for the steps that hold little for each row. */
const NUMBERS = '(SELECT EXPLODE(GENERATE_SERIES(id::int * 100, id::int * 100 + 99)) AS n FROM held)';

/** One query for each kind of step or value that is held. */
export const STEPS = {
  sort: 'SELECT * FROM held ORDER BY user',
  'sort-decimals': `SELECT n / 7.0 FROM ${NUMBERS} ORDER BY 1`,
  'sort-large-rows': 'SELECT id, SLICE(GENERATE_SERIES(1, 50000), 2, 50000) FROM held ORDER BY id',
  'sort-substrings': 'SELECT SUBSTRING(REPEAT(note, 20), 2, 20) FROM held, GENERATE_SERIES(1, 9) ORDER BY 1',
  distinct: `SELECT COUNT(*) FROM (SELECT DISTINCT n FROM ${NUMBERS})`,
  'distinct-on': `SELECT COUNT(*) FROM (SELECT DISTINCT ON (n) n FROM ${NUMBERS} ORDER BY n)`,
  group: `SELECT n, COUNT(*), AVG(n) FROM ${NUMBERS} GROUP BY n`,
  rollup: 'SELECT user, id, SUM(amount) FROM held GROUP BY ROLLUP (user, id, product)',
  windows: 'SELECT id, COUNT(*) FROM held WINDOW HOPPING (SIZE 9 SECONDS, ADVANCE BY 1 SECOND) GROUP BY id',
  'count-distinct': `SELECT COUNT(DISTINCT n) FROM ${NUMBERS}`,
  'array-agg': `SELECT ARRAY_AGG(n ORDER BY n DESC) FROM ${NUMBERS} GROUP BY n % 32`,
  'string-agg': `SELECT STRING_AGG(n::text, ',') FROM ${NUMBERS} GROUP BY n % 32`,
  percentile: `SELECT PERCENTILE_CONT(0.5) WITHIN GROUP (ORDER BY n) FROM ${NUMBERS} GROUP BY n % 32`,
  join: `SELECT COUNT(*) FROM ${NUMBERS} a JOIN ${NUMBERS} b ON a.n = b.n / 2`,
  in: `SELECT COUNT(*) FROM held WHERE id IN ${NUMBERS}`,
  correlated: `SELECT COUNT(*) FROM held h WHERE EXISTS (SELECT 1 FROM ${NUMBERS} WHERE n = h.id AND n > h.amount)`,
  except: `SELECT id FROM held EXCEPT SELECT n FROM ${NUMBERS}`,
  over: 'SELECT note, MAX(amount) OVER (PARTITION BY user ORDER BY id ROWS 9 PRECEDING) FROM held',
  'small-lists': `SELECT ARRAY_AGG(n), COLLECT_SET(n) FROM ${NUMBERS} GROUP BY n`,
  table: 'SELECT * FROM latest',
};

export interface Growth {
  readonly client: Client;
  readonly figures: Figures;
  readonly limitMib: number;
  readonly steps: Iterable<keyof typeof STEPS>;
  startWorker(settings: readonly string[]): Promise<SqlWorker>;
}

function mibOf({ pid }: SqlWorker, field: 'VmRSS' | 'VmHWM'): number {
  return Number(new RegExp(`${field}:\\s+(\\d+)`).exec(readFileSync(`/proc/${pid}/status`, 'utf8'))?.[1]) / 1024;
}

export async function noteGrowth({ client, figures, limitMib, steps, startWorker }: Growth): Promise<void> {
  await fill(client, 'held', limitMib * RECORDS_PER_MIB, (at) => ({ key: `order-${at}`, value: longOrderOf(at) }));

  async function note(name: string, queries: readonly string[]): Promise<void> {
    await using worker = await startWorker([`flotilla.sql.query.memory.mb=${limitMib}`]);
    await worker.execute(`CREATE TABLE IF NOT EXISTS latest (k STRING PRIMARY KEY, note STRING)
      WITH (KAFKA_TOPIC = 'held', VALUE_FORMAT = 'JSON');`);
    await worker.query('SELECT * FROM held LIMIT 1;');
    const before = mibOf(worker, 'VmRSS');
    for (const sql of queries) {
      const end = await worker.query(`${sql};`).then((rows) => JSON.stringify(rows.at(-1) ?? null), String);
      if (!end.includes('the limit for one query')) throw new PeerError(`${sql} did not reach its limit, and ended with ${end}`);
    }
    figures.note(`${name}, growth in limits of ${limitMib} MiB`, (mibOf(worker, 'VmHWM') - before) / limitMib, { atMost: 2 });
  }

  for (const step of steps) await note(step, [STEPS[step]]);
  await note('five in a row', [STEPS.sort, STEPS.group, STEPS.join, STEPS.distinct, STEPS.over]);
}
