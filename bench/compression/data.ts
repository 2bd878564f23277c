/** The data sets of the compression benchmark, and the figures measured for each. */
import { randomBytes } from 'node:crypto';
import { loadFlights } from '../../src/cli/demo/flights.ts';
import { sum } from '../figures.ts';
import { RECORD_BYTES } from '../measures.ts';

export const DATA = ['flights', 'documents', 'random'] as const;
export type DataName = (typeof DATA)[number];

/** The size of a warm-up's run, relative to a round. */
export const WARM_UP_SHARE = 1 / 3;

/** This many flights take about 1 KiB. */
const FLIGHTS_PER_DOCUMENT = 11;
const RANDOM_RECORDS = 4096;

/** The records are sent in a loop. There are more than fit in the open batches of three partitions, so no batch holds a record twice. */
export interface DataSet {
  readonly name: DataName;
  readonly records: readonly { readonly key?: string; readonly value: string | Uint8Array }[];
  /** The average size of a value. */
  readonly valueBytes: number;
}

/** The figures for one data set and one compression. Bytes are value bytes before compression. A missing figure was not measured. */
export interface Measured {
  readonly produceMBs: number;
  /** Bytes that the producer sent for each 100 bytes of values. */
  readonly wirePercent: number;
  readonly clientSecondsPerGB?: number;
  readonly brokerSecondsPerGB: number;
  readonly consumeMBs?: number;
}

/** Records the figures of one round. */
export type Note = (data: DataSet, compression: string, measured: Measured) => void;

/** The geometric mean. A warm-up watches this, because one of many noisy rates nearly always seems to rise. */
export function overallRate(rates: readonly number[]): number {
  return Math.exp(sum(rates.map(Math.log)) / rates.length);
}

export async function dataSets(): Promise<DataSet[]> {
  const flights = await loadFlights();
  const documents = Array.from({ length: Math.floor(flights.length / FLIGHTS_PER_DOCUMENT) }, (_, at) => {
    const some = flights.slice(at * FLIGHTS_PER_DOCUMENT, (at + 1) * FLIGHTS_PER_DOCUMENT);
    return { value: JSON.stringify({ flights: some.map(({ value }) => JSON.parse(value) as unknown) }) };
  });
  const random = Array.from({ length: RANDOM_RECORDS }, () => ({ value: randomBytes(RECORD_BYTES) }));
  return [dataSet('flights', flights), dataSet('documents', documents), dataSet('random', random)];
}

function dataSet(name: DataName, records: DataSet['records']): DataSet {
  return { name, records, valueBytes: sum(records.map(({ value }) => Buffer.byteLength(value))) / records.length };
}
