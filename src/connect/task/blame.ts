/** Whose fault an error is. To skip a record for one that is not its own would skip all records. */
import { FlotillaError } from '../../base/errors.ts';
import { causesOf, LoginError } from '../api/errors.ts';

const OF_A_RECORD: readonly FlotillaError['code'][] = [
  'INVALID_RECORD',
  'INVALID_TIMESTAMP',
  'MESSAGE_TOO_LARGE',
  'INVALID_SCHEMA',
  'INCOMPATIBLE_SCHEMA',
];

/** For an error of a transform, a converter or the producer that is no outage. A plugin gives up a record by throwing a plain error. */
export function isFaultOfRecord(error: unknown): boolean {
  for (const cause of causesOf(error)) {
    if (cause instanceof FlotillaError) return OF_A_RECORD.includes(cause.code);
    if ('syscall' in cause) return false;
  }
  return true;
}

export function isRefusedLogin(error: unknown): boolean {
  return causesOf(error).some((cause) => cause instanceof LoginError);
}
