/** Decides which topics stay out of backups. */
import { FlotillaError } from '../../base/errors.ts';
import { isSystemTopic } from '../../base/internal-topics.ts';
import { BACKUP_ENABLE } from '../../contracts/restore.ts';

/**
 * Returns true if a topic stays out of backups. `isBackedUp` is its effective flotilla.backup.enable. The setting does not count for
 * Flotilla's own topics, which every restore needs.
 */
export function isExcludedFromBackups(topic: string, isBackedUp: boolean): boolean {
  return !isBackedUp && !isSystemTopic(topic);
}

/** Returns true if `text`, a value of flotilla.backup.enable, keeps a topic in backups. Anything but `false` does. */
export function keepsInBackups(text: string | undefined): boolean {
  return text?.trim().toLowerCase() !== 'false';
}

/** Refuses settings that would take one of Flotilla's own topics out of backups. @throws INVALID_CONFIG. */
export function refuseExcludingSystemTopic(topic: string, settings: ReadonlyMap<string, string>): void {
  if (!isSystemTopic(topic) || keepsInBackups(settings.get(BACKUP_ENABLE))) return;
  throw new FlotillaError(
    'INVALID_CONFIG',
    `${topic} cannot have ${BACKUP_ENABLE}=false, because a restored cluster needs it. To keep its content private, set flotilla.remote.storage.encryption.keys.`,
  );
}
