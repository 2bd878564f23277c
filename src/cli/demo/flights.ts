/**
 * Real records: 20,000 US flights from early 2001, in order of departure. The key is the departure airport, so each airport's flights stay
 * in order.
 *
 * The data is from the US Bureau of Transportation Statistics, as sampled in flights-20k.json of the package vega-datasets 3.2.1. The file
 * here has the same rows, sorted by date, one on each line.
 */
import { readFile } from 'node:fs/promises';
import { gunzipSync } from 'node:zlib';

export interface Flight {
  /** The airport's code. */
  readonly key: string;
  /** The data set's own row, as JSON. */
  readonly value: string;
}

export async function loadFlights(): Promise<readonly Flight[]> {
  const rows = gunzipSync(await readFile(new URL('./flights.ndjson.gz', import.meta.url))).toString();
  return rows.split('\n').map((value) => ({ key: (JSON.parse(value) as { readonly origin: string }).origin, value }));
}
