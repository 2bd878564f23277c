/** Refuses to compute a result from topics that have lost the records which it needs. */
import { quotedCommand } from '../../base/command-line.ts';
import type { PersistentQuery } from '../catalog/catalog.ts';
import type { Source } from '../catalog/source.ts';
import { SqlError } from '../errors.ts';
import { scansOf, type ViewPlan } from '../views/plan/steps.ts';
import { hasAgedOut } from '../views/run/aged-records.ts';
import type { StatementContext } from './context.ts';

/**
 * Refuses a captured table's topic from which retention has deleted records, because it lacks the rows that have not changed since. A
 * source compacts such a topic only together with a resync, so a compacted one has all rows.
 */
export async function checkHasAllRows(topic: string, { topics }: StatementContext): Promise<void> {
  const ranges = (await topics.offsetRanges?.(topic)) ?? [];
  if (ranges.every(({ from }) => from === 0)) return;
  const policy = await topics.cleanupPolicyOf?.(topic);
  if (!policy?.includes('delete')) return;
  const compact = quotedCommand`flotilla topic alter ${topic} --config cleanup.policy=compact`;
  throw new SqlError(
    `Records of ${topic} were deleted, so it lacks the rows of its table that have not changed since. ` +
      `Run ${compact}, and then resync the table with \`flotilla connect resync\`.`,
  );
}

export const FORCE_ADVICE = 'To accept that, add WITH (FORCE = TRUE).';

/** What a query notes about its input topics when it is created. */
export type InputMarks = Pick<PersistentQuery, 'inputIds' | 'inputStarts'>;

export async function fetchInputMarks(names: readonly string[], { topics }: StatementContext): Promise<InputMarks> {
  const inputStarts = new Map<string, number[]>();
  for (const topic of new Set(names)) {
    const starts = (await topics.offsetRanges?.(topic))?.map(({ from }) => from);
    if (starts?.some((start) => start > 0)) inputStarts.set(topic, starts);
  }
  return { inputIds: await topics.idsOf?.(names), inputStarts: Object.fromEntries(inputStarts) };
}

/** Refuses a plan that cannot read all the records from which the query `old` has computed its view. */
export async function checkKeepsHistory(plan: ViewPlan, old: PersistentQuery, marks: InputMarks, context: StatementContext): Promise<void> {
  for (const scan of scansOf(plan.root)) {
    const { topic } = scan.source;
    const isSameTopic = old.inputIds?.[topic] === marks.inputIds?.[topic];
    const starts = isSameTopic && Object.hasOwn(old.inputStarts ?? {}, topic) ? old.inputStarts?.[topic] : undefined;
    const loss = await findLoss(scan.source, starts ?? [], context);
    if (loss === undefined || (await hasAgedOut(plan, scan, context))) continue;
    throw new SqlError(`${loss} A new version of ${old.target} would be computed without them, and lose its history. ${FORCE_ADVICE}`);
  }
}

/** Returns a sentence if a source has lost records since its partitions began at `starts`. A missing offset is 0. */
export async function findLoss(source: Source, starts: readonly number[], { topics }: StatementContext): Promise<string | undefined> {
  const { topic, kind, capture } = source;
  // Planning has checked that a captured table has all its rows.
  if (capture !== undefined) return undefined;
  const ranges = (await topics.offsetRanges?.(topic)) ?? [];
  if (ranges.some(({ from }, partition) => from > (starts[partition] ?? 0))) return `Records of ${topic} have expired or were deleted.`;
  if (kind === 'TABLE' || ranges.every(({ to }) => to === 0)) return undefined;
  const policy = await topics.cleanupPolicyOf?.(topic);
  return policy?.includes('compact') ? `Compaction removes records of ${topic}.` : undefined;
}
