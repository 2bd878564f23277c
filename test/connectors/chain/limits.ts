/** The values at which a chain stops, because one of its parts cannot hold them. Every other value must arrive exactly. */
import type { EndName } from './ends.ts';

export type SourceName = 'postgresql' | 'mysql' | 'mongodb';

/** A value that stops the source or the first view, and so reaches no sink that follows. */
interface EarlyStop {
  readonly source: SourceName;
  readonly type: string;
  readonly value: string;
  readonly reason: RegExp;
}

/** Values, as `TYPE VALUE`, that these sinks may refuse with this reason. */
interface SinkLimit {
  readonly values: RegExp;
  readonly ends: readonly EndName[];
  readonly reason: RegExp;
}

export const EARLY_STOPS: readonly EarlyStop[] = [
  { source: 'mysql', type: 'date', value: "'0000-00-00'", reason: /no calendar has/ },
  { source: 'mysql', type: 'datetime(6)', value: "'2024-00-05'", reason: /no calendar has/ },
  { source: 'postgresql', type: 'numeric', value: 'NaN', reason: /NaN/ },
  { source: 'postgresql', type: 'numeric(5, 2)', value: 'NaN', reason: /NaN/ },
  { source: 'postgresql', type: 'integer[]', value: '[0:1]={4,5}', reason: /text\.types/ },
  { source: 'postgresql', type: 'integer[]', value: '{{1,2},{3,NULL}}', reason: /text\.types/ },
  // A view's column of numbers has only finite ones, with up to 1,000 digits.
  ...[
    ['double', 'NaN'],
    ['double', '-Infinity'],
    ['decimal', 'NaN'],
    ['decimal', '1.000000000000000000000000000000000E+6144'],
  ].map(([type, value]): EarlyStop => ({ source: 'mongodb', type, value, reason: /has stopped.*does not fit its columns/ })),
  // SQL has no such times.
  ...[
    ['date', 'infinity'],
    ['date', '-infinity'],
    ['timestamp(3)', 'infinity'],
    ['timestamp(3)', '-infinity'],
    ['timestamp', '0044-03-15 12:00:00 BC'],
    ['timestamp', '12345-06-07 08:09:10.111213'],
    ['timestamptz', '0044-03-15 12:00:00+00 BC'],
    ['timestamptz', '12345-06-07 08:09:10.111213+00'],
  ].map(([type, value]): EarlyStop => ({ source: 'postgresql', type, value, reason: /has stopped.*cannot be read/ })),
];

const NUL_IN_TEXT: SinkLimit = { values: /a(?:\\0|\0)b/, ends: ['postgresql'], reason: /0x00/ };

const SINK_LIMITS: Readonly<Record<SourceName, readonly SinkLimit[]>> = {
  postgresql: [
    { values: /^numeric\(40\) /, ends: ['mongodb', 'mysql'], reason: /34 digits|Out of range/ },
    { values: /^(?:real|double precision|point) .*(?:NaN|Infinity)/, ends: ['mysql'], reason: /not a number|geometry/i },
    { values: /^(?:date|timestamp\S*) (?:-?infinity|12345-|.* BC$)/, ends: ['mysql'], reason: /Incorrect date|before the year 0/ },
    { values: /^(?:polygon \(\(1,1\)\)|path \(\()/, ends: ['mysql'], reason: /geometr/ },
  ],
  mysql: [
    { values: /^time(?:\(6\))? '(?:-|838)/, ends: ['postgresql'], reason: /SQLSTATE 2200[789]/ },
    NUL_IN_TEXT,
    { values: /^decimal\(65, 30\) -9/, ends: ['mongodb'], reason: /34 digits/ },
  ],
  mongodb: [
    NUL_IN_TEXT,
    { values: /^date \+275760/, ends: ['mysql'], reason: /Incorrect date/ },
    // A field may have numbers of any type, so a view keeps them as exact numbers. Those have at most 65 digits in MySQL.
    { values: /^double (?:1\.79\d+e\+308|5e-324)$/, ends: ['mysql'], reason: /Out of range|does not hold the value/ },
  ],
};

export function stopsEarly(source: SourceName, value: string): boolean {
  return EARLY_STOPS.some((stop) => stop.source === source && `${stop.type} ${stop.value}` === value);
}

export function hasLimit(source: SourceName, value: string): boolean {
  return stopsEarly(source, value) || SINK_LIMITS[source].some(({ values }) => values.test(value));
}

/** Whether the list allows a sink to refuse a value with this message. */
export function mayRefuse(source: SourceName, end: EndName, value: string, message: string): boolean {
  return SINK_LIMITS[source].some(({ values, ends, reason }) => values.test(value) && ends.includes(end) && reason.test(message));
}
