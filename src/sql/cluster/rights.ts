/** Checks which topics a SQL statement or query may read and write on behalf of its user. */
import { RIGHTS_MS, Rights } from '../../admin/rights.ts';
import { FlotillaError } from '../../base/errors.ts';
import { quoted } from '../../base/format-value.ts';
import { isInternal, isWorkersOwn, SCHEMAS_TOPIC } from '../../base/internal-topics.ts';
import { pause } from '../../base/pause.ts';
import type { Owner } from '../catalog/catalog.ts';
import { type Plan, sourcesOf } from '../ksql/plan/steps.ts';
import type { EngineContext } from './options.ts';

/** The topics that a query reads and writes. */
export interface TopicAccess {
  readonly read: readonly string[];
  readonly write: readonly string[];
}

export function topicAccessOf({ root, sink, deadLetterTopic }: Pick<Plan, 'root' | 'sink' | 'deadLetterTopic'>): TopicAccess {
  return { read: [...new Set(sourcesOf(root).map(({ topic }) => topic))], write: [sink?.topic ?? [], deadLetterTopic ?? []].flat() };
}

export function isHidden(topic: string): boolean {
  return isInternal(topic) || isWorkersOwn(topic) || topic === SCHEMAS_TOPIC;
}

export function refuseHidden(topic: string): void {
  if (isHidden(topic))
    throw new FlotillaError('TOPIC_AUTHORIZATION_FAILED', `The topic ${quoted(topic)} is internal, so SQL cannot use it.`);
}

/** Checks the owner's rights with the brokers, without using any cache. @throws FlotillaError TOPIC_AUTHORIZATION_FAILED, OWNER_REMOVED */
export async function requireAccess(site: EngineContext, owner: Owner, access: TopicAccess, signal: AbortSignal): Promise<void> {
  const rights = new Rights(site, owner);
  await rights.requireOwner(signal);
  const needed = (operation: keyof TopicAccess) => access[operation].map((name) => ({ operation, resourceType: 'topic', name }) as const);
  await rights.requireAll([...needed('read'), ...needed('write')], signal);
}

/**
 * Checks the owner's rights periodically. Resolves when the signal fires, and rejects soon after the owner has lost a right or was removed.
 */
export async function watchAccess(site: EngineContext, owner: Owner, access: TopicAccess, signal: AbortSignal): Promise<void> {
  for (;;) {
    await pause(site.environment, RIGHTS_MS, signal);
    if (signal.aborted) return;
    await requireAccess(site, owner, access, signal).catch((error: unknown) => {
      // Ignores retriable errors, so that a query survives brokers that do not answer.
      if (!signal.aborted && !(error instanceof FlotillaError && error.retriable)) throw error;
    });
  }
}
