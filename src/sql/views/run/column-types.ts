/** The header that tells sinks the types of a view's columns. In JSON, a date looks like a number, and bytes look like a text. */
import type { RecordHeader } from '../../../client/index.ts';
import { COLUMNS_HEADER, type ColumnType } from '../../../contracts/sql-state.ts';
import { utf8Bytes } from '../../../values/primitives.ts';
import { columnsIn, type Source } from '../../catalog/source.ts';
import { holdsJson } from '../../formats/json-nulls.ts';
import { containsKind, heldTime, type SqlType, structOf } from '../../types.ts';
import { scansOf, type ViewPlan } from '../plan/steps.ts';

/** The kinds that a sink cannot recognize in JSON. A DOUBLE may be the text `NaN`. */
const HIDDEN_KINDS = ['DATE', 'TIME', 'TIMESTAMP', 'BYTES', 'DOUBLE'] as const;

/** Returns the header, or none if the view's records show their types. */
export function columnHeadersOf(view: Source, { root }: ViewPlan): RecordHeader[] {
  // The texts of a field whose times were guessed from a sample need not all be times.
  const hasTypedTimes = ({ guess, capture, value }: Source) =>
    guess === undefined || capture?.hasSchema || value.format.name === 'PROTOBUF';
  const trustsTimes = scansOf(root).every(({ source }) => hasTypedTimes(source));
  const columns = columnsIn(view, 'value');
  const isHidden = (type: SqlType) =>
    HIDDEN_KINDS.some((kind) => containsKind(type, kind)) || holdsJson(type) || (trustsTimes && heldTime(type));
  if (view.value.format.name !== 'JSON' || !columns.some(({ type }) => isHidden(type))) return [];
  return [{ key: COLUMNS_HEADER, value: utf8Bytes(JSON.stringify(columnTypeOf(structOf(columns), trustsTimes))) }];
}

function columnTypeOf(type: SqlType, trustsTimes: boolean): ColumnType {
  switch (type.kind) {
    case 'ARRAY':
      return [columnTypeOf(type.element, trustsTimes)];
    case 'STRUCT':
      return Object.fromEntries(type.fields.map((field) => [field.name, columnTypeOf(field.type, trustsTimes)]));
    case 'MAP':
      return 'json';
    case 'INTEGER':
      return 'int32';
    case 'BIGINT':
      return 'int64';
    case 'DECIMAL':
      return `decimal(${type.precision},${type.scale})`;
    case 'TIMESTAMP':
      return type.isLocal ? 'local-timestamp' : 'timestamp';
    case 'STRING':
      if (trustsTimes && type.holds === 'TIMESTAMP') return type.isLocal ? 'iso-local-timestamp' : 'iso-timestamp';
      return type.native?.type === 'uuid' ? 'uuid' : 'string';
    case 'INTERVAL':
    case 'NULL':
      return 'string';
    default:
      return type.kind.toLowerCase();
  }
}
