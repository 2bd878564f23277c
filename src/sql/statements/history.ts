/** Refuses to compute a result from topics that have lost the records which it needs. */
import { quotedCommand } from '../../base/command-line.ts';
import { SqlError } from '../errors.ts';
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
