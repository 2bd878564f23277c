/**
 * Real records: US flights from early 2001, from the `vega-datasets` package, in order of departure. The key is the departure airport, so
 * each airport's flights stay in order. If the package is not installed, as in the Docker image, generated flights are used.
 */
import { readFile } from 'node:fs/promises';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';

export interface Flight {
  /** The airport's code. */
  readonly key: string;
  /** The data set's own row, as JSON. */
  readonly value: string;
}

export async function loadFlights(): Promise<readonly Flight[]> {
  let path: string;
  try {
    // The package exports only its code. The data is in a sibling folder.
    path = join(dirname(createRequire(import.meta.url).resolve('vega-datasets')), '../data/flights-20k.json');
  } catch {
    return generatedFlights();
  }
  const rows = JSON.parse(await readFile(path, 'utf8')) as { readonly date: string; readonly origin: string }[];
  rows.sort((a, b) => (a.date < b.date ? -1 : a.date > b.date ? 1 : 0));
  return rows.map((row) => ({ key: row.origin, value: JSON.stringify(row) }));
}

const AIRPORTS = ['ATL', 'BOS', 'DEN', 'DFW', 'JFK', 'LAX', 'MIA', 'ORD', 'PHX', 'SEA', 'SFO'];

/** Generates a flight from each airport to each other one, a minute apart. */
function generatedFlights(): readonly Flight[] {
  const routes = AIRPORTS.flatMap((origin) => AIRPORTS.filter((to) => to !== origin).map((destination) => ({ origin, destination })));
  return routes.map(({ origin, destination }, minute) => {
    const date = new Date(Date.UTC(2001, 0, 1, 0, minute)).toISOString();
    return { key: origin, value: JSON.stringify({ date, origin, destination }) };
  });
}
