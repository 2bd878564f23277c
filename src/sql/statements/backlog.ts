/** Lets the records that a stream already has find the rows that a table already has, whatever their timestamps. */
import type { Source } from '../catalog/source.ts';
import { isLookup, loadableTablesOf, withLoadedTables } from '../ksql/plan/lookup-tables.ts';
import { type LoadedRecords, type Step, sourcesOf, stepsOf } from '../ksql/plan/steps.ts';
import type { StatementContext } from './context.ts';

/**
 * Notes in a new query's plan which records of its lookup tables exist now, if the stream that looks them up has a backlog.
 * `isReadFromStart` says whether the query reads a source's existing records.
 */
export async function withLoadedLookups<Root extends Step>(
  root: Root,
  isReadFromStart: (source: Source) => boolean,
  context: StatementContext,
): Promise<Root> {
  const tables = new Map<Step, LoadedRecords>();
  for (const join of stepsOf(root).filter(isLookup)) {
    const streams = sourcesOf(join.left.input).filter((source) => source.kind === 'STREAM' && isReadFromStart(source));
    const backlogs = await Promise.all(streams.map(({ topic }) => fetchExistingRecords(topic, context)));
    if (backlogs.every((backlog) => backlog === undefined)) continue;
    for (const table of loadableTablesOf(join, root)) {
      const loaded = await fetchExistingRecords(table.source.topic, context);
      if (loaded !== undefined) tables.set(table, loaded);
    }
  }
  return withLoadedTables(root, tables);
}

/** Describes the records that a topic has, or that another query is still computing for it. Returns undefined if there are none. */
async function fetchExistingRecords(topic: string, { topics, catalog, host }: StatementContext): Promise<LoadedRecords | undefined> {
  const ranges = await topics.offsetRanges?.(topic);
  if (ranges === undefined) return undefined;
  const endOffsets = ranges.map(({ to }) => to);
  const isComputed = [...catalog.queries.values()].some(({ plan }) => plan.sink?.topic === topic);
  if (isComputed) return { endOffsets, untilMs: Math.floor(host.wallMs()) };
  return ranges.some(({ from, to }) => from < to) ? { endOffsets } : undefined;
}
