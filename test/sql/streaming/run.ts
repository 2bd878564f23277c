/** Runs statements on records in memory, and gives the results as plain JSON. */
import { plainOf } from '../../../src/base/json/tree.ts';
import { readCases } from '../../../src/sql/cases/case-file.ts';
import { runCase } from '../../../src/sql/cases/run-case.ts';
import { caseOptions } from '../host.ts';

export type Input = readonly [topic: string, key: unknown, value: unknown, timestamp?: number, more?: object];

export const json = (topic: string, more = '') => `WITH (KAFKA_TOPIC = '${topic}', FORMAT = 'JSON'${more})`;

export const SHOP = `
  CREATE STREAM orders (id INT KEY, customer STRING, amount INT, tags ARRAY<STRING>) ${json('orders')};
  CREATE STREAM payments (id INT KEY, customer STRING, amount INT) ${json('payments')};
  CREATE TABLE customers (name STRING PRIMARY KEY, city STRING, score INT) ${json('customers')};
  CREATE TABLE cities (city STRING PRIMARY KEY, country STRING) ${json('cities')};
`;

/** Each query starts again from its stores after each record. */
export async function outcome(script: string, inputs: readonly Input[] = [], spreads = false) {
  const records = inputs.map(([topic, key, value, timestamp, more]) => ({ topic, key, value, timestamp, ...more }));
  const [given] = readCases(JSON.stringify({ tests: [{ name: '', statements: [script], inputs: records }] }));
  const { error, outputs } = await runCase(given as NonNullable<typeof given>, { ...caseOptions, restarts: true, spreads });
  return { error, outputs: outputs.map((record) => ({ ...record, key: plainOf(record.key), value: plainOf(record.value) })) };
}

/** Returns the key and the value of each record of the topic OUT. */
export async function results(script: string, inputs: readonly Input[], spreads = false): Promise<unknown[][]> {
  const { error, outputs } = await outcome(script, inputs, spreads);
  if (error !== undefined) throw new Error(error);
  return outputs.filter(({ topic }) => topic === 'OUT').map(({ key, value }) => [key, value]);
}

/** Returns the rows that a table has after these changes, by the JSON of their keys. */
export function folded(changes: readonly unknown[][]): Record<string, unknown> {
  const rows = new Map(changes.map(([key, value]) => [JSON.stringify(key), value]));
  return Object.fromEntries([...rows].filter(([, value]) => value !== null));
}
