/** Checks before a restore that the store still has what the backup needs. */

import { FlotillaError } from '../../../../base/errors.ts';
import type { TopicId } from '../../../../base/ids.ts';
import { withTimeout } from '../../../../base/timeout.ts';
import { CHECKING_CODE } from '../../../../contracts/restore.ts';
import { formatLostRecords, type LostRecords } from '../../../../contracts/tiers.ts';
import type { BackupName } from '../../../../metadata/restores.ts';
import { toLostRecords } from '../../backup/verify.ts';
import type { RestoreContext } from './context.ts';

const MAX_NAMED = 10;
/** How long one call waits for the check. It is below the usual timeouts of calls, so that the client learns why it has to wait. */
const WAIT_MS = 5_000;

export interface CompletenessCheck {
  readonly backup: BackupName;
  /** The backup's topics that are restored. Default: all. */
  readonly topicIds?: ReadonlySet<TopicId>;
  readonly allowIncomplete: boolean;
}

/**
 * Resolves with the records that cannot be read. It refuses a backup that has any, unless that is allowed, because a cluster can be
 * restored only once and an earlier backup may be whole.
 * @throws RESOURCE_NOT_FOUND, OFFSET_NOT_AVAILABLE while the check continues, and the errors of Bucket.
 */
export async function checkComplete(context: RestoreContext, check: CompletenessCheck, signal: AbortSignal): Promise<LostRecords[]> {
  const { backup, topicIds, allowIncomplete } = check;
  const { environment, crc32c } = context.operations.broker;
  const stillChecking = () =>
    new FlotillaError(CHECKING_CODE, `The objects of backup ${backup.backupId} are still being checked. Try again.`);
  const { problems, problemCount } = await withTimeout(environment, WAIT_MS, signal, stillChecking, (wait) =>
    context.sources.verify(backup, topicIds, crc32c, wait),
  );
  const lost = problems.map(toLostRecords);
  if (problemCount === 0 || allowIncomplete) return lost;
  const lines = [
    `Backup ${backup.backupId} is not whole, so nothing was restored.`,
    ...lost.slice(0, MAX_NAMED).map((records) => `  ${formatLostRecords(records)}`),
    ...(problemCount > MAX_NAMED ? [`  and ${problemCount - MAX_NAMED} more ranges, which flotilla backup verify lists`] : []),
    'Fix that, choose another backup, or restore the other records with --allow-incomplete.',
  ];
  throw new FlotillaError('RESOURCE_NOT_FOUND', lines.join('\n'));
}
