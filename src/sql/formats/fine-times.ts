/**
 * Protobuf's times, which can have nanoseconds where SQL's have milliseconds. Their stored types have the form `fine`. A value is a number
 * of milliseconds, or a bigint of nanoseconds if it needs those.
 */
import { Mismatch } from '../../schema/mismatch.ts';
import { timeText } from '../../values/times.ts';
import { clockText } from '../collations/durations.ts';
import type { ScalarType, SqlType, Value } from '../types.ts';
import type { Convert, StoredType } from './codec.ts';

const NANOS_PER_MS = 1_000_000n;

/** Returns the conversion to a text with all digits, or to SQL's own time. Returns undefined for any other type. */
export function fineTimeConversion({ kind }: StoredType, wanted: SqlType): Convert | undefined {
  if (wanted.kind === 'STRING') return (value) => (kind === 'TIME' ? clockText : timestampText)(nanosOf(value));
  if (wanted.kind !== kind) return undefined;
  // Whoever declares a TIME or a TIMESTAMP asks for milliseconds.
  const coarsen = (wanted as ScalarType).isFromSchema ? refuseDigits : millisOf;
  return (value) => (typeof value === 'bigint' ? coarsen(value) : value);
}

function nanosOf(value: Value): bigint {
  return typeof value === 'bigint' ? value : BigInt(value as number) * NANOS_PER_MS;
}

function timestampText(nanos: bigint): string {
  return timeText({ kind: 'timestamp', unit: 'nanos' }, nanos) as string;
}

/** Returns the whole milliseconds in a count of finer units. It rounds down, also before 1970. */
export function millisOf(count: bigint, unitsPerMs = NANOS_PER_MS): number {
  return Number((count < 0n ? count - unitsPerMs + 1n : count) / unitsPerMs);
}

function refuseDigits(): never {
  throw new Mismatch('the time has digits below a millisecond. Declare the column as a STRING to keep them, or as its time to drop them');
}
