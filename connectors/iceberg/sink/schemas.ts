/** Creates a table from its first records, and evolves its schema for later ones. */
import { DataError, type SinkRecord } from 'flotilla/connect';
import { formatNames } from '../../common/names.ts';
import { isObject } from '../../common/structs.ts';
import type { CommitRequest } from '../catalog/catalog.ts';
import { signingScopeOf } from '../catalog/signing.ts';
import { type Field, listColumns, type StructType, struct, type TableSchema, type Type } from '../format/schema.ts';
import { MAX_SNAPSHOTS } from '../maintenance/expiry.ts';
import { eventOf, type RowChange } from '../rows/changes.ts';
import { createFieldFinder, mergeTypes, SchemaEvolution, schemaProblem } from '../rows/evolution.ts';
import { chooseKeyColumns, encodeTableKey, type KeyColumn } from '../rows/key-columns.ts';
import { keyColumnsOf, keyOf, keyPartOf } from '../rows/mapping.ts';
import { metadataField } from '../rows/metadata-column.ts';
import { partitionBy } from '../rows/partition-by.ts';
import { inferType } from '../rows/types.ts';
import { type Config, tableConfigOf } from '../settings.ts';
import type { Lake } from '../table/lake.ts';
import type { Table } from '../table/table.ts';

/** A record that contains a row, from which column types can be inferred. */
export interface RowSample {
  readonly record: SinkRecord;
  readonly change: Extract<RowChange, { readonly after: unknown }>;
}

const NEW_TABLE = {
  'format-version': '2',
  'write.metadata.delete-after-commit.enabled': 'true',
  'write.metadata.previous-versions-max': '20',
  [MAX_SNAPSHOTS]: '100',
};

/** Returns the type of a record's row, with the id columns that only its key has. `keyColumns` says which field of the key fills which. */
export function inferRowType({ record, change }: RowSample, idNames: readonly string[], keyColumns?: readonly KeyColumn[]): StructType {
  const own = inferType(change.after, mergeTypes) as StructType;
  const find = createFieldFinder(own.fields);
  const ids = idNames.flatMap((name) => {
    const part = keyPartOf(keyOf(record), name, idNames.length, keyColumns);
    return change.kind === 'append' || find(name) || part.value === null
      ? []
      : { id: 0, name, required: true, type: inferType(part, mergeTypes) };
  });
  return struct([...ids, ...own.fields]);
}

/**
 * Returns a row type that fits all samples. Values without a schema are merged, so 1 and 1.5 give a double. Each distinct schema is
 * inspected once.
 */
export function inferCommonRowType(samples: readonly RowSample[], idNames: readonly string[], keyColumns?: readonly KeyColumn[]): Type {
  const distinct = new Map(samples.map((sample) => [sample.change.after.schema ?? sample, sample]));
  return Array.from(distinct.values(), (sample): Type => inferRowType(sample, idNames, keyColumns)).reduce(mergeTypes);
}

/**
 * Creates a table with columns for the samples. Does nothing if the table exists by now.
 * @throws DataError if the first record yields no column, or columns that a table cannot have
 */
export async function createTable({ context, catalog }: Lake, name: string, samples: readonly [RowSample, ...RowSample[]]): Promise<void> {
  const { config } = context;
  const [{ record, change }] = samples;
  const { idColumns, partitionBy: partitions } = tableConfigOf(config, name);
  const hasOwnIds = idColumns.length > 0 || change.kind === 'append';
  const keyColumns = hasOwnIds ? undefined : keyColumnsFor(samples);
  const idNames = hasOwnIds ? idColumns : (keyColumns?.map(({ column }) => column) ?? keyColumnsOf(keyOf(record)));
  const mayRequire = !config['iceberg.tables.schema-force-optional'] && samples.every(({ change }) => change.after.schema !== undefined);
  const metadata = config['iceberg.tables.metadata-column'];
  const fieldsFor = (some: readonly RowSample[]) =>
    new SchemaEvolution(0, undefined, needsLowerCase(config)).assignIds(
      [...(inferCommonRowType(some, idNames, keyColumns) as StructType).fields, ...(metadata ? [metadataField(metadata)] : [])],
      mayRequire,
    );
  const forAll = fieldsFor(samples);
  // If the samples together give an invalid schema, use only the first, so that it is not rejected for the fault of a later record.
  const fresh = schemaProblem(struct(forAll)) === undefined ? forAll : fieldsFor([samples[0]]);
  const problem = schemaProblem(struct(fresh));
  if (problem !== undefined) throw new DataError(problem);
  if (fresh.length === 0) throw new DataError('The record has no value from which the table could get a column.');
  const found = idNames.map(createFieldFinder(fresh));
  // Iceberg allows neither nested types nor floating-point numbers as identifier fields.
  const isIdentifier = (field?: Field) => typeof field?.type === 'string' && field.type !== 'float' && field.type !== 'double';
  const ids = found.every(isIdentifier) ? (found as Field[]) : [];
  const schema: TableSchema = {
    ...struct(fresh.map((field) => (ids.includes(field) ? { ...field, required: true } : field))),
    'schema-id': 0,
    'identifier-field-ids': ids.map(({ id }) => id),
  };
  const table = {
    schema,
    'partition-spec': { 'spec-id': 0, fields: partitionBy(partitions, schema) },
    properties: {
      ...NEW_TABLE,
      ...(keyColumns && encodeTableKey({ columns: keyColumns, isVerified: true })),
      ...config['iceberg.tables.auto-create-props.'],
    },
  };
  await context.retry(() => catalog.create(name, table));
  context.log.info('iceberg.table-created', { table: name });
}

/** Returns the columns for the fields of the samples' keys. Undefined if the key is primitive, or a flat row has none. */
function keyColumnsFor(samples: readonly [RowSample, ...RowSample[]]): KeyColumn[] | undefined {
  const [{ record, change }] = samples;
  if (record.key === null ? eventOf(change) === undefined : !isObject(record.key)) return undefined;
  // The fields of a change event's key are columns of its row by definition.
  const flat = samples.filter((sample) => eventOf(sample.change) === undefined && isObject(sample.record.key));
  const rows = flat.map((sample) => ({ row: sample.change.after, key: keyOf(sample.record) }));
  return chooseKeyColumns(keyOf(record), rows);
}

/**
 * Returns the schema that the table needs for rows of this type. Returns undefined if no change is needed, or no allowed change would help.
 * @throws DataError
 */
export function planSchemaEvolution({ schema, metadata, lake }: Table, wanted: Type) {
  const ids = schema['identifier-field-ids'] ?? [];
  const isKept = ({ id, name }: Field) => ids.includes(id) || name === lake.context.config['iceberg.tables.metadata-column'];
  const growth = new SchemaEvolution(metadata['last-column-id'], isKept, needsLowerCase(lake.context.config));
  const grown = growth.grow(schema, wanted);
  return grown === schema ? undefined : { schema: { ...schema, ...grown }, lastId: growth.lastId };
}

/** A table's next schema, and properties to set with it. `lastId` is its highest field id, if it has new fields. */
export interface SchemaChange {
  readonly schema: TableSchema;
  readonly lastId?: number | undefined;
  readonly properties?: Record<string, string> | undefined;
}

/** Returns the request that makes a change, on the condition that the table's schema is still the one that was last loaded. */
export function schemaRequestOf({ metadata, schema: current }: Table, { schema, lastId, properties }: SchemaChange): CommitRequest {
  const id = Math.max(...metadata.schemas.map((each) => each['schema-id'])) + 1;
  const schemaUpdates = [
    { action: 'add-schema', schema: { ...schema, 'schema-id': id }, 'last-column-id': lastId ?? metadata['last-column-id'] },
    { action: 'set-current-schema', 'schema-id': -1 },
  ];
  const contentOf = ({ fields, 'identifier-field-ids': ids = [] }: TableSchema) => JSON.stringify([fields, ids]);
  return {
    requirements: [
      { type: 'assert-current-schema-id', 'current-schema-id': metadata['current-schema-id'] },
      { type: 'assert-last-assigned-field-id', 'last-assigned-field-id': metadata['last-column-id'] },
    ],
    updates: [
      ...(contentOf(schema) === contentOf(current) ? [] : schemaUpdates),
      ...(properties ? [{ action: 'set-properties', updates: properties }] : []),
    ],
  };
}

/** Commits the change that `plan` returns for the table's current schema. Each attempt calls it again. */
export async function commitSchema(table: Table, plan: () => SchemaChange | undefined): Promise<void> {
  await table.commit(async () => {
    const change = plan();
    return change && schemaRequestOf(table, change);
  });
}

export async function evolveSchema(table: Table, wanted: Type): Promise<void> {
  await commitSchema(table, () => planSchemaEvolution(table, wanted));
  table.lake.context.log.info('iceberg.schema-evolved', { table: table.name, schema: table.schema['schema-id'] });
}

/** Whether the sink has created the table, and so has chosen its types and ids. Every release has given such a table this property. */
export function isMadeBySink({ metadata }: Table): boolean {
  return metadata.properties?.[MAX_SNAPSHOTS] !== undefined;
}

/** Whether the catalog is S3 Tables, directly or through Glue. It hides a table from Athena if a column's name has a capital letter. */
function needsLowerCase(config: Config): boolean {
  const warehouse = config['iceberg.catalog.warehouse'] ?? '';
  return signingScopeOf(config)?.service === 's3tables' || /^arn:[\w-]+:s3tables:|(?:^|:)s3tablescatalog\//.test(warehouse);
}

/** Returns a warning if the table is in S3 Tables and has names with capital letters, which earlier releases have given it. */
export function capitalsWarning({ lake, name, schema }: Table): string | undefined {
  if (!needsLowerCase(lake.context.config)) return undefined;
  const names = listColumns(schema).flatMap(({ field }) => (field.name === field.name.toLowerCase() ? [] : field.name));
  if (names.length === 0) return undefined;
  return `Athena and Glue cannot query ${name} in S3 Tables. Rename its columns ${formatNames(names)} to lower case, which the sink follows.`;
}
