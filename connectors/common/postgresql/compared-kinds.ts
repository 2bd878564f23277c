import type { ComparedType } from 'flotilla/connect';

/** A way in which `flotilla connect verify` compares values that have no parts. */
export type ScalarKind = Exclude<ComparedType['kind'], 'list' | 'map' | 'struct'>;

/** PostgreSQL's numbers and times, whose text means more than its characters. The keys are the names in `pg_type`. */
export const NUMBER_AND_TIME_KINDS: Readonly<Record<string, ScalarKind>> = {
  int2: 'number',
  int4: 'number',
  int8: 'number',
  oid: 'number',
  numeric: 'number',
  float8: 'number',
  float4: 'float',
  bit: 'bits',
  date: 'date',
  time: 'time',
  timetz: 'time',
  timestamp: 'timestamp',
  timestamptz: 'instant',
};
