/** The format KAFKA: one column, as Kafka's own serializers write it. */
import { copyOf } from '../../base/bytes.ts';
import { numberFormats } from '../../values/primitives.ts';
import type { Format } from '../../values/types.ts';
import type { Value } from '../types.ts';
import type { Layout, Reader, Writer } from './layout.ts';
import { lenientText } from './scalars.ts';

const NUMBERS: Readonly<Record<string, Format>> = {
  INTEGER: numberFormats.int32,
  BIGINT: numberFormats.int64,
  DOUBLE: numberFormats.float64,
};

export function kafkaReader({ columns }: Layout): Reader['read'] {
  const kind = columns[0]?.type.kind ?? '';
  const read = NUMBERS[kind]?.read ?? (kind === 'STRING' ? lenientText : copyOf);
  return (bytes, row, at) => {
    row[at] = read(bytes) as Value;
    return true;
  };
}

export function kafkaWriter({ columns }: Layout): Writer {
  const number = NUMBERS[columns[0]?.type.kind ?? ''];
  return (values) => {
    const value = values[0] ?? null;
    return number === undefined || value === null ? (value as Uint8Array | string | null) : number.write(value);
  };
}
