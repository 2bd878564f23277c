/** What the workers keep in the cluster. These names are part of the stored format. */

export { WORKERS_GROUP } from '../../base/internal-topics.ts';

/** One partition. It holds the connectors' definitions (`definition.ts`). */
export const CONFIGS_TOPIC = '__flotilla_connect_configs';
/** It holds the sources' offsets (`source-offsets.ts`). */
export const OFFSETS_TOPIC = '__flotilla_connect_offsets';
/** One partition. It holds the states of connectors and tasks (`status-log.ts`). */
export const STATUS_TOPIC = '__flotilla_connect_status';
/** Whoever changes a definition takes this transactional id, and so fences any other writer. */
export const CONFIGS_WRITER = '__flotilla_connect_configs';

/** The transactional id of a source's task. */
export function writerOf(connector: string, task: number): string {
  return `__flotilla_connect_task_${task}_${connector}`;
}

/** No connector may read or write these, whatever the rights of its owner. */
export function isWorkersOwn(name: string): boolean {
  return name.startsWith('__flotilla_');
}
