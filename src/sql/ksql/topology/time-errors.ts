/** Applies the setting that makes an invalid time stop a query. */

import { TimestampError } from '../../execution/records.ts';
import { THROW_ON_BAD_TIME } from '../../statements/settings.ts';
import type { Plan } from '../plan/steps.ts';
import { queryFailed } from './context.ts';

export function escalateTimeError({ settings }: Plan, error: unknown): unknown {
  return error instanceof TimestampError && settings[THROW_ON_BAD_TIME] === 'true'
    ? queryFailed('A record has no valid time', error)
    : error;
}
