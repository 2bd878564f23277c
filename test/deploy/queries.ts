/** SQL for the tests of deployed workers. The table has four partitions, so that two workers must ask each other for its rows. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { root } from '../../scripts/repository.ts';

/** Where the worker's image keeps SQL's state. */
export const STATE_DIRECTORY = /FLOTILLA_SQL_STATE_DIR=(\S+)/.exec(readFileSync(join(root, 'deploy/Dockerfile'), 'utf8'))?.[1] ?? '';

/** Runs `flotilla` with these arguments, and returns its stdout. */
type Flotilla = (...args: string[]) => Promise<string>;

const WORDS = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];

/** Writes each word once more, and waits until a persistent query has counted each that often. The first call creates the query. */
export async function expectWordsCounted(flotilla: Flotilla, times: number): Promise<void> {
  const script = `SET 'auto.offset.reset' = 'earliest';
    CREATE STREAM IF NOT EXISTS words (word STRING) WITH (KAFKA_TOPIC = 'words', VALUE_FORMAT = 'AVRO', PARTITIONS = 4);
    CREATE TABLE IF NOT EXISTS counts AS SELECT word, COUNT(*) AS times FROM words GROUP BY word;
    INSERT INTO words VALUES ${WORDS.map((word) => `('${word}')`).join()};`;
  await flotilla('sql', '-e', script);
  const counts = async () => (await flotilla('sql', '--format', 'csv', '-e', 'SELECT * FROM counts ORDER BY word')).trim().split(/\r?\n/);
  await expect.poll(counts, { interval: 500, timeout: 180_000 }).toEqual(['WORD,TIMES', ...WORDS.map((word) => `${word},${times}`)]);
}
