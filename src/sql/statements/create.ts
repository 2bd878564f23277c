/** CREATE STREAM and CREATE TABLE on a topic, and ALTER. */

import { lengthMsOf, needsCalendar, type Period, type WindowCalendar } from '../../base/period.ts';
import { problemOf } from '../../streams/operators/window-bounds.ts';
import { edits } from '../catalog/catalog.ts';
import { columnsIn, isReserved, type KeyWindow, layoutOf, type Source, type SourceColumn } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { refuseRepeats, resolveType } from '../expressions/type-names.ts';
import { declareSchema, inferColumns, traitsOf } from '../formats/index.ts';
import { planSourceTable } from '../ksql/plan/query.ts';
import { withVersion } from '../ksql/plan/versions.ts';
import type { ColumnDefinition, SourceKind, StatementOf } from '../syntax/tree.ts';
import { arrayOf, BYTES, isSameType, STRING, structOf, typeText } from '../types.ts';
import { type CatalogChange, dialectOf, type StatementContext } from './context.ts';
import { checkReplacement, commandIdOf, findExisting, newQuery, requireControl, skipExisting, sourceOfKind } from './lifecycle.ts';
import { PROPERTIES, Properties } from './properties.ts';
import { namedDialect } from './settings.ts';
import { checkNewName } from './shadowing.ts';
import { checkFormats, chooseEncoding, chooseFormat, parseTimestampColumn, planMissingTopic, wantsBare } from './storage.ts';

const ALL_HEADERS = arrayOf(
  structOf([
    { name: 'KEY', type: STRING },
    { name: 'VALUE', type: BYTES },
  ]),
);

export async function create(statement: StatementOf<'create'>, context: StatementContext): Promise<CatalogChange> {
  const { sourceKind: kind, target, isReadOnly } = statement;
  const { topics, signal } = context;
  if (isReadOnly && statement.orReplace) throw new SqlError('A SOURCE cannot be replaced. Drop it, and create it again.', target);
  const existing = findExisting(statement, context);
  if (existing !== undefined && statement.ifNotExists) return skipExisting(statement, existing, context);
  if (existing !== undefined) await requireControl(existing, context);
  const properties = new Properties(statement.properties, PROPERTIES.create);
  const topic = properties.topic('KAFKA_TOPIC');
  if (topic === undefined) throw new SqlError("CREATE needs a topic. Add WITH (KAFKA_TOPIC = '…', VALUE_FORMAT = '…').", target);
  const declared = resolveColumns(statement.columns, kind, context);
  const draft = { name: target.name, topic, columns: declared };
  const key = await resolveKeyOrValue(draft, 'key', properties, context);
  const value = await resolveKeyOrValue(draft, 'value', properties, context);
  const columns = [...key.columns, ...declared.filter(({ role }) => role !== 'key'), ...(value.isInferred ? value.columns : [])];
  checkColumns(columns, kind);
  const source: Source = {
    name: target.name,
    kind,
    topic,
    columns,
    key: key.encoding,
    value: value.encoding,
    isReadOnly,
    statement: statement.text,
    window: parseWindow(properties),
    timestamp: parseTimestampColumn(properties, columns),
    owner: context.owner.principal,
    declarer: context.owner,
  };
  if (source.window !== undefined && key.columns.length === 0) throw properties.refusal('WINDOW_TYPE', 'A window needs a key column.');
  checkFormats(source);
  if (existing !== undefined) checkReplacement(existing, source, context);
  await topics.require('read', topic);
  const missing = await planMissingTopic(source, properties, context);
  if (existing === undefined) await checkNewName(source, context);
  const provision = async () => {
    if (missing !== undefined) await topics.create(missing);
    for (const part of ['key', 'value'] as const) await declareSchema(layoutOf(source, part), topics.registry, signal);
  };
  const message = `${kind === 'TABLE' ? 'Table' : 'Stream'} created`;
  const change = { commandId: commandIdOf(kind, target.name, 'create'), message, provision };
  if (!isReadOnly || kind === 'STREAM') return { ...change, edits: [edits.source(source.name, source)] };
  const plan = withVersion({ root: planSourceTable(source), dialect: dialectOf(context).name, settings: context.settings });
  const started = newQuery({ prefix: `CST_${source.name}`, statement: statement.text, target: source.name, sources: [], plan }, context);
  return { ...change, queryId: started.id, edits: [edits.source(source.name, source), ...started.edits] };
}

export async function alter(statement: StatementOf<'alter'>, context: StatementContext): Promise<CatalogChange> {
  const { target, sourceKind: kind } = statement;
  const old = await sourceOfKind(target, kind, context);
  await requireControl(old, context);
  if (old.isReadOnly) throw new SqlError(`${old.name} is a SOURCE, so it cannot be altered.`, target);
  if (context.catalog.creatorOf(old.name) !== undefined)
    throw new SqlError(`A query decides the columns of ${old.name}. Change it with CREATE OR REPLACE.`, target);
  const added = resolveColumns(statement.columns, kind, context);
  if (added.some(({ role }) => role === 'key')) throw new SqlError('ALTER cannot add a key column.', target);
  const source = { ...old, columns: [...old.columns, ...added] };
  checkColumns(source.columns, kind);
  if (!old.value.isWrapped && old.value.format.name !== 'DELIMITED')
    throw new SqlError(`The values of ${old.name} are bare, so they cannot have a second column.`, target);
  const altered = { ...source, value: { ...old.value, isWrapped: true } };
  checkFormats(altered);
  const message = `${kind === 'TABLE' ? 'Table' : 'Stream'} ${old.name} altered.`;
  return { edits: [edits.source(old.name, altered)], commandId: commandIdOf(kind, old.name, 'alter'), message };
}

function resolveColumns(definitions: readonly ColumnDefinition[], kind: SourceKind, { catalog }: StatementContext): SourceColumn[] {
  refuseRepeats(definitions, 'column');
  return definitions.map((definition) => {
    const { name, role } = definition;
    const type = resolveType(definition.type, catalog.types);
    if (isReserved(name)) throw new SqlError(`${name} is reserved, so no column can have this name.`, definition);
    if (role === 'value') return { name, type, role };
    if (role === 'KEY' || role === 'PRIMARY KEY') {
      const wanted = kind === 'TABLE' ? 'PRIMARY KEY' : 'KEY';
      if (role !== wanted) throw new SqlError(`A ${kind.toLowerCase()} marks its key columns with ${wanted}.`, definition);
      return { name, type, role: 'key' };
    }
    const wanted = role === 'HEADERS' ? ALL_HEADERS : BYTES;
    if (!isSameType(type, wanted)) throw new SqlError(`This header column must be ${typeText(wanted)}.`, definition);
    return { name, type, role: 'header', header: role === 'HEADERS' ? undefined : role.header };
  });
}

/** Checks the complete list of columns, including those that come from the registry. */
function checkColumns(columns: readonly SourceColumn[], kind: SourceKind): void {
  if (columns.length === 0) throw new SqlError('CREATE needs a list of columns, unless the registry has a schema for them.');
  const names = new Set<string>();
  for (const { name } of columns) {
    if (isReserved(name)) throw new SqlError(`The schema has a field ${name}, which is reserved. List the other columns.`);
    if (names.has(name)) throw new SqlError(`Two columns are named ${name}. Give one of them another name.`);
    names.add(name);
  }
  if (kind === 'TABLE' && columnsIn({ columns }, 'key').length === 0) throw new SqlError('A table needs a column marked PRIMARY KEY.');
  const headers = columnsIn({ columns }, 'header').map(({ header }) => header);
  if (new Set(headers).size < headers.length || (headers.length > 1 && headers.includes(undefined)))
    throw new SqlError('Each header can be in only one column, and HEADERS has them all.');
}

/** Returns the declared columns of the key or the value, or else those of its schema in the registry. */
async function resolveKeyOrValue(
  draft: Pick<Source, 'name' | 'topic' | 'columns'>,
  part: 'key' | 'value',
  properties: Properties,
  context: StatementContext,
) {
  const { settings, topics, signal } = context;
  const format = chooseFormat(properties, part, settings);
  const declared = columnsIn(draft, part);
  const idProperty = `${part.toUpperCase()}_SCHEMA_ID`;
  if (declared.length > 0 && format.schemaId !== undefined)
    throw properties.refusal(idProperty, `${idProperty} gives the columns of the ${part}, so they cannot also be listed.`);
  if (declared.length > 0 || !traitsOf(format.name).usesRegistry)
    return { columns: declared, encoding: chooseEncoding(properties, part, format, declared.length, settings), isInferred: false };
  const isBare = part === 'key' ? traitsOf(format.name).canUnwrap : wantsBare(properties, format, settings);
  await topics.require('read', draft.topic);
  const isExact = namedDialect(settings) !== 'ksqldb';
  const found = await inferColumns({ topic: draft.topic, part, source: draft.name, format, isExact }, isBare, topics.registry, signal);
  if (found === undefined) {
    const keyless = part === 'key' ? " For records without a key, set KEY_FORMAT = 'NONE'." : '';
    throw new SqlError(`The registry has no schema for ${draft.topic}-${part}. List the columns of the ${part}.${keyless}`);
  }
  const columns = found.columns.map(({ name, type }): SourceColumn => ({ name, type, role: part }));
  return { columns, encoding: { format: found.format, isWrapped: found.isWrapped }, isInferred: true };
}

function parseWindow(properties: Properties): KeyWindow | undefined {
  const kind = properties.word('WINDOW_TYPE', ['TUMBLING', 'HOPPING', 'SESSION']);
  const calendar = parseCalendar(properties, kind);
  const sizeMs = calendar === undefined ? properties.duration('WINDOW_SIZE') : lengthMsOf(calendar.size);
  if ((kind === 'TUMBLING' || kind === 'HOPPING') === (sizeMs !== undefined)) return kind && { kind, sizeMs, calendar };
  const message = 'WINDOW_SIZE goes with a WINDOW_TYPE of TUMBLING or HOPPING, and with no other.';
  throw properties.refusal(sizeMs === undefined ? 'WINDOW_TYPE' : 'WINDOW_SIZE', message);
}

function parseCalendar(properties: Properties, kind: KeyWindow['kind'] | undefined): WindowCalendar | undefined {
  const size = properties.period('WINDOW_SIZE');
  const timeZone = properties.text('WINDOW_TIME_ZONE');
  if (!needsCalendar(timeZone, size)) return undefined;
  if (size === undefined)
    throw properties.refusal('WINDOW_TIME_ZONE', 'WINDOW_TIME_ZONE needs a WINDOW_SIZE in DAYS, WEEKS, MONTHS or YEARS.');
  // CREATE does not say how far hopping windows advance, so assume the smallest step: they may start on any day, or in any month.
  const advance: Period = kind === 'HOPPING' ? { count: 1, unit: size.unit === 'month' ? 'month' : 'day' } : size;
  const calendar = { size, advance, timeZone: timeZone ?? 'UTC' };
  const problem = problemOf(calendar);
  if (problem === undefined) return calendar;
  throw properties.refusal(timeZone === undefined ? 'WINDOW_SIZE' : 'WINDOW_TIME_ZONE', problem);
}
