/** Plans a materialized view, starts its query, and makes the switch that ends a replacement. */
import { type Catalog, type CatalogEdit, edits, type PersistentQuery } from '../catalog/catalog.ts';
import { layoutOf, type Source, type SourceColumn } from '../catalog/source.ts';
import { writerIn } from '../catalog/view-records.ts';
import { SqlError } from '../errors.ts';
import { openWriter } from '../formats/index.ts';
import { keyNameBeside } from '../formats/infer-topic.ts';
import type { FormatChoice, FormatName } from '../formats/layout.ts';
import { FieldNotes } from '../guess/notes.ts';
import { PLAN_VERSION, type Plan, sourcesOf } from '../ksql/plan/steps.ts';
import { withOutermostScope } from '../pull/query.ts';
import { quietRuntimeOf } from '../pull/run/execution.ts';
import { nameText } from '../syntax/names.ts';
import type { StatementOf } from '../syntax/tree.ts';
import { type Column, containsKind, STRING } from '../types.ts';
import type { ViewPlan } from '../views/plan/steps.ts';
import { inputTreeOf, type PlannedView, planView } from '../views/plan/view.ts';
import type { CatalogChange, NewTopic, StatementContext } from './context.ts';
import { errorHandlingOf } from './error-handling.ts';
import { checkKeepsHistory, fetchInputMarks } from './history.ts';
import { commandIdOf, newQuery } from './lifecycle.ts';
import { checkNoCycle } from './persistent.ts';
import { PROPERTIES, Properties } from './properties.ts';
import { DIALECT, TOPIC_PREFIX } from './settings.ts';
import { checkNewName } from './shadowing.ts';
import { checkFormats, chooseFormat, planMissingTopic } from './storage.ts';
import { checkReadersFit } from './view-rules.ts';

const EXACT_FORMATS: readonly FormatName[] = ['JSON', 'JSON_SR', 'AVRO', 'PROTOBUF'];

export type CreateView = StatementOf<'createView'>;

/** A view that has been planned but not yet created. */
export interface PreparedView {
  readonly plan: Plan & { readonly sink: Source; readonly view: ViewPlan };
  /** The view's topic that must be created, or undefined if it exists. */
  readonly missing: NewTopic | undefined;
  readonly warnings: CatalogChange['warnings'];
}

/** Plans a view without changing anything. The caller needs `right` on the view's topic. */
export async function prepareView(statement: CreateView, given: StatementContext, right: 'describe' | 'write'): Promise<PreparedView> {
  const context = { ...given, settings: { ...given.settings, [DIALECT]: 'postgresql' } };
  const properties = new Properties(statement.properties, PROPERTIES.createView);
  const { planned, warnings } = await withOutermostScope(statement.query, context, { isPull: false }, (query, scope) => ({
    planned: planView(query, scope, quietRuntimeOf(context)),
    warnings: scope.warnings(),
  }));
  const sink = describeView(statement, planned, properties, context);
  await context.topics.require(right, sink.topic);
  const missing = await planMissingTopic(sink, properties, context, { partitions: planned.plan.partitions, retentionMs: undefined });
  const view = { ...planned.plan, partitions: properties.count('PARTITIONS', 1) ?? planned.plan.partitions };
  const root = inputTreeOf(view);
  const plan = {
    version: PLAN_VERSION,
    rules: 2,
    jsonKeyOrder: 'C',
    mergesZeros: true,
    dialect: 'postgresql',
    root,
    view,
    sink,
    ...errorHandlingOf(properties, given.settings),
  } as const;
  return { plan, missing, warnings: [...warnings, ...new FieldNotes().warningsOf(sourcesOf(root))] };
}

/** Returns the table that stands for the view. Its records' values have all columns, and its key is read as an opaque text. */
function describeView(
  { target, text }: CreateView,
  { plan, columns }: PlannedView,
  properties: Properties,
  context: StatementContext,
): Source {
  const { catalog, settings } = context;
  const existing = catalog.sources.get(target.name);
  const key: SourceColumn = { name: keyNameBeside(columns), type: STRING, role: 'key', isHidden: true };
  const format = chooseFormat(properties, 'value', settings, existing?.value.format ?? { name: 'JSON' });
  const view: Source = {
    name: target.name,
    kind: 'TABLE',
    topic: properties.topic('KAFKA_TOPIC', existing?.topic ?? (settings[TOPIC_PREFIX] ?? '') + target.name) as string,
    columns: [key, ...columns.map((column): SourceColumn => ({ ...column, role: 'value' }))],
    key: { format: { name: 'KAFKA' }, isWrapped: false },
    value: { format: exactFormatOf(format, columns), isWrapped: true },
    uniqueBy: plan.keyColumns?.map((at) => (columns[at] as SourceColumn).name),
    generation: catalog.queryCount,
    isView: true,
    isReadOnly: true,
    statement: text,
  };
  checkFormats(view);
  return view;
}

/** Starts the query of a new or replacing view. `same` is the view's query that has this definition already, if there is one. */
export async function startView(
  statement: CreateView,
  { plan, missing, warnings }: PreparedView,
  context: StatementContext,
  same?: PersistentQuery,
): Promise<CatalogChange> {
  const { catalog, topics, signal, owner } = context;
  const { sink, view } = plan;
  const { name } = sink;
  const existing = catalog.sources.get(name);
  checkNoCycle(plan, context);
  checkInputsStayVisible(plan);
  if (existing === undefined) await checkNewName(sink, context);
  else await checkReplacement(existing, sink, same !== undefined, context);
  if (existing === undefined && missing === undefined) await checkTopicIsFree(sink.topic, context);

  const inputs = sourcesOf(plan.root);
  const marks = await fetchInputMarks(
    inputs.map(({ topic }) => topic),
    context,
  );
  const old = same ?? catalog.creatorOf(name);
  const isForced = new Properties(statement.properties, PROPERTIES.createView).flag('FORCE');
  if (old !== undefined && !isForced) await checkKeepsHistory(view, old, marks, context);

  const sources = inputs.flatMap((source) => (source.statement === '' ? [] : source.name));
  const build = existing === undefined ? 'filling' : 'replacing';
  const started = newQuery({ prefix: `CMV_${name}`, statement: statement.text, target: name, sources, plan, build, ...marks }, context);
  const abandoned = catalog.replacementOf(name);
  const provision = async () => {
    await openWriter(layoutOf(sink, 'value'), topics.registry, signal);
    if (missing !== undefined) await topics.create(missing);
  };
  return {
    edits: [
      ...(existing === undefined ? [edits.source(name, { ...sink, declarer: owner })] : []),
      ...(abandoned === undefined ? [] : [edits.query(abandoned.id, null)]),
      ...started.edits,
    ],
    commandId: commandIdOf('TABLE', name, 'create'),
    queryId: started.id,
    message: `${existing === undefined ? 'Created' : 'Replaced'} the view ${name}. Its query has the ID ${started.id}.`,
    warnings,
    provision,
  };
}

/** Refuses a view with the name of an undeclared topic that it reads. The name would mean the view from then on, also in a replacement. */
function checkInputsStayVisible({ root, sink }: PreparedView['plan']): void {
  const hidden = sourcesOf(root).find(({ statement, topic }) => statement === '' && topic.toUpperCase() === sink.name);
  if (hidden !== undefined)
    throw new SqlError(`The view's name would hide the topic ${hidden.topic}, which it reads. Choose another name.`);
}

async function checkReplacement(old: Source, next: Source, isRebuild: boolean, context: StatementContext): Promise<void> {
  if (old.topic !== next.topic || old.value.format.name !== next.value.format.name)
    throw new SqlError(`The readers of ${old.name} rely on its topic and its format. Leave WITH out, or create a view with a new name.`);
  // If only a view's inputs have changed, the views that read it follow by themselves.
  const readers = context.catalog.readersOf(old.name).filter(({ plan }) => !isRebuild || plan.view === undefined);
  await checkReadersFit(readers, next, context);
}

/** Refuses an existing topic that has, or may get, other records than a view's. The view would delete them. */
async function checkTopicIsFree(topic: string, { catalog, topics }: StatementContext): Promise<void> {
  const isDeclared = [...catalog.sources.values()].some((source) => source.topic === topic);
  const isWritten = [...catalog.queries.values()].some(({ plan }) => plan.sink?.topic === topic || plan.deadLetterTopic === topic);
  const hasOtherRecords = async () => (await topics.sample(topic)).some(({ headers = [] }) => writerIn(headers) === undefined);
  if (!isDeclared && !isWritten && !(await hasOtherRecords())) return;
  throw new SqlError(
    `The topic ${topic} is in use, and a view deletes every record in its topic that is not one of its rows. ` +
      "Give the view another name, or another topic: CREATE MATERIALIZED VIEW name WITH (KAFKA_TOPIC = '…') AS SELECT ….",
  );
}

/**
 * Returns the edits for a view's query that has caught up with its inputs. A replacement then takes the place of the old query. There are
 * none if the query has ended, or if another worker has stored them already.
 */
export function finishBuild(catalog: Catalog, { id, application }: Pick<PersistentQuery, 'id' | 'application'>): CatalogEdit[] {
  const query = catalog.queries.get(id);
  if (query?.application !== application || query.build === undefined) return [];
  const finished = edits.query(id, { ...query, build: undefined });
  if (query.build === 'filling') return [finished];
  const old = catalog.creatorOf(query.target);
  const view = edits.source(query.target, { ...(query.plan.sink as Source), declarer: query.owner });
  return [...(old === undefined ? [] : [edits.query(old.id, null)]), view, finished];
}

/**
 * Chooses the format of a view's topic. The topic must have the view's exact rows, because consumers and other views rely on that.
 *
 * Returns the format with the options that keep nulls. @throws SqlError if the format would change a value of one of the columns
 */
function exactFormatOf(format: FormatChoice, columns: readonly Column[]): FormatChoice {
  if (!EXACT_FORMATS.includes(format.name))
    throw new SqlError(`${format.name} cannot hold every value of a view. Choose one of ${EXACT_FORMATS.join(', ')}.`);
  if (format.name === 'JSON') return format;
  const numeric = columns.find(({ type }) => containsKind(type, 'NUMERIC'));
  if (numeric !== undefined) {
    const problem = `${format.name} has no type for the column ${nameText(numeric.name)}, whose numbers may have any number of digits.`;
    throw new SqlError(`${problem} Cast them, as in x::bigint, x::decimal(18, 2) or x::float8, or use JSON.`);
  }
  if (format.name !== 'PROTOBUF') return format;
  const collection = columns.find(({ type }) => containsKind(type, 'ARRAY') || containsKind(type, 'MAP'));
  if (collection !== undefined)
    throw new SqlError(
      `PROTOBUF cannot hold a null array or map, which the column ${nameText(collection.name)} may have. Use AVRO or JSON.`,
    );
  return { ...format, nullableRepresentation: 'OPTIONAL' };
}
