/** Change events in plain JSON. Without their schema, a decimal is base64 text without its scale, and a date is a count of days. */
import type { SinkRecord } from 'flotilla/connect';
import type { NewValue } from '../../common/schemaless.ts';
import { isCaptured } from '../../common/table-records.ts';
import { eventOf, type RowChange, type RowData } from './changes.ts';

const ADVICE = "Give the source's converter schemas, as with value.converter.schemas.enable=true";

export function isSchemalessEvent(change: RowChange): boolean {
  return change.kind === 'upsert' && eventOf(change) !== undefined && change.after.schema === undefined;
}

export function schemalessWarning(table: string): string {
  return (
    `The change events for ${table} have no schema. So dates and times are stored as plain numbers, and bytes as base64 text. ` +
    `${ADVICE}, and resync the table.`
  );
}

/** Lists the values of the captured samples' fields that have no column yet, for `requireKnownTypes`. */
export function newValuesOf(
  samples: readonly { readonly record: SinkRecord; readonly change: { readonly after: RowData } }[],
  hasColumn: (name: string) => boolean,
): NewValue[] {
  return samples.flatMap(({ record, change: { after } }) => {
    const fields = after.schema === undefined && isCaptured(record) ? Object.entries(after.value) : [];
    return fields.flatMap(([name, value]) => (hasColumn(name) ? [] : { record, name, value }));
  });
}
