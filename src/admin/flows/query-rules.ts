/** Builds the health finding of a query that was planned by rules which can give wrong results. Its worker supplies the advice. */
import type { Client, TopicInfo } from '../../client/index.ts';
import type { ComponentFinding } from '../../contracts/flows.ts';
import type { IncidentEntry, RebuildAdvice } from '../../contracts/incidents.ts';

interface Query {
  readonly application: string;
  readonly revision: number;
  readonly reads: readonly string[];
}

const TIMEOUT_MS = 2_000;

export function rebuildAdviceIn(entries: readonly IncidentEntry[], { revision }: Query): RebuildAdvice | undefined {
  return entries.find((entry) => entry.rebuild !== undefined && entry.revision === revision)?.rebuild;
}

/** Returns the names of those topics that have lost their first records. */
export async function findTrimmed({ admin }: Client, topics: readonly TopicInfo[], signal: AbortSignal): Promise<Set<string>> {
  const places = topics.flatMap(({ name, partitions }) => partitions.map((_, partition) => ({ topic: name, partition })));
  if (places.length === 0) return new Set();
  const requests = places.map((place) => ({ ...place, at: 'beginning' as const }));
  const starts = await admin.listOffsets(requests, { signal, timeoutMs: TIMEOUT_MS });
  return new Set(places.filter((_, at) => (starts[at] ?? 0) > 0).map(({ topic }) => topic));
}

/** `trimmed` has the topics that have lost records, or is undefined if that could not be checked. */
export function rulesFindings(
  query: Query,
  entries: readonly IncidentEntry[],
  trimmed: ReadonlySet<string> | undefined,
): ComponentFinding[] {
  const advice = rebuildAdviceIn(entries, query);
  if (advice === undefined) return [];
  const lost = query.reads.find((topic) => trimmed?.has(topic) ?? true);
  const loss = `The result would lack the records that ${trimmed === undefined ? 'may ' : ''}have been deleted from ${lost}.`;
  const lead = lost === undefined ? 'Rebuild it.' : `${loss} Mark this as seen to keep the query, or else rebuild it.`;
  return [
    {
      kind: 'query-outdated-rules',
      severity: 'notice',
      count: 1,
      summary: 'was planned by rules that can give wrong results',
      cause: advice.cause,
      // A script that loses history is not offered for copying.
      detail: lost === undefined ? advice.script : undefined,
      remedy: `${lead} ${advice.steps}`,
      series: query.application,
    },
  ];
}
