import { channel } from 'node:diagnostics_channel';
import type { LogFields } from '../../base/environment.ts';
import { messageOf, sentenceOf } from '../../base/errors.ts';

/** A channel that other parts of the process may listen on. */
export const openChannel = (name: string) => channel(name);

/**
 * A logger that reports application mistakes as Node warnings, on standard error or to `process.on('warning')`. It drops debug and info
 * events.
 */
export const processWarnings = { debug() {}, info() {}, warn, error: warn };

/** The warning is `event: error advice`. The error is left out if the advice already quotes it. */
function warn(event: string, { error, advice }: LogFields = {}): void {
  const explanation = typeof advice === 'string' ? advice : '';
  const reason = error === undefined || explanation.includes(messageOf(error)) ? '' : sentenceOf(error);
  const text = `${reason} ${explanation}`.trim();
  process.emitWarning(text === '' ? event : `${event}: ${text}`, 'FlotillaWarning');
}
