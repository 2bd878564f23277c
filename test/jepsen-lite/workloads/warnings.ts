/** A client in its own process fails the run with any line on stderr. The SDK writes its warnings there, and faults rightly cause some. */
import type { LogFields } from '../../../src/base/environment.ts';
import { processWarnings } from '../../../src/platform/process/diagnostics.ts';

const OF_OUTAGES = ['operation.stalled', 'broker.unreachable'];

/** Returns the SDK's default logger, without the warnings about outages and without these. */
export function loggerExpecting(...events: readonly string[]): typeof processWarnings {
  const expected = new Set([...OF_OUTAGES, ...events]);
  const warn = (event: string, fields?: LogFields) => {
    if (!expected.has(event)) processWarnings.warn(event, fields);
  };
  return { ...processWarnings, warn };
}
