/** The part of /metrics that Kafka's clients have pushed. Its names are already valid (src/broker/telemetry/series.ts). */
import { setImmediate } from 'node:timers/promises';
import type { ClientSeries } from '../broker/telemetry/client-metrics.ts';
import type { Series } from '../broker/telemetry/series.ts';

/** How many series to write before yielding to the event loop, which prom-client could not do. This many take a few milliseconds. */
const SERIES_PER_TURN = 1_000;

/** Formats the clients' series for Prometheus. A metric's type follows from its name, so clients cannot disagree about it. */
export async function clientSeriesText(clients: readonly ClientSeries[]): Promise<string> {
  const all = clients.flatMap(({ series }) => series);
  let text = '';
  let written = 0;
  for (const [name, series] of Map.groupBy(all, (each) => each.name)) {
    text += `\n# HELP ${name} Pushed by clients.\n# TYPE ${name} ${name.endsWith('_total') ? 'counter' : 'gauge'}\n`;
    for (const each of series) {
      text += lineOf(each);
      if (++written % SERIES_PER_TURN === 0) await setImmediate();
    }
  }
  return text;
}

function lineOf({ name, labels, value }: Series): string {
  const pairs = Object.entries(labels).map(([label, text]) => `${label}="${escapeLabel(text)}"`);
  return `${name}{${pairs.join(',')}} ${Number.isFinite(value) ? value : value > 0 ? '+Inf' : '-Inf'}\n`;
}

function escapeLabel(text: string): string {
  return /[\\"\n]/.test(text) ? text.replaceAll(/[\\"]/g, '\\$&').replaceAll('\n', '\\n') : text;
}
