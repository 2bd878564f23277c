/**
 * Filters a partition's queue state for another cluster. The source applies the filter to hide what the link may not see. The mirror
 * applies it again, so that the source cannot change state that belongs to the mirror's cluster: its fencing, its rights and the mirror's
 * phase.
 */
import { changeCodec, type EntryChange } from '../../../../queue/changes.ts';
import { PartitionQueues } from '../../../../queue/partition-queues.ts';
import type { ScheduleSettings } from '../../../../queue/schedules/changes.ts';
import { ScheduleTable } from '../../../../queue/schedules/table.ts';
import { discardsSection, joinSnapshot } from '../../../../queue/snapshot.ts';
import { decodeRecords } from '../../../../rsm/codec.ts';
import type { Owner } from '../../../../security/owner.ts';

/** Which parts of a partition's queue state a link gets, and how the owners of schedules are presented to it. */
export interface QueueView {
  readonly showsGroup: (groupId: string) => boolean;
  readonly ownerOf: (owner: Owner) => Owner;
}

export function hasQueues(queues: PartitionQueues | undefined, view: QueueView): queues is PartitionQueues {
  if (queues === undefined) return false;
  const { holds, ids, schedules, tail, groups, expired } = queues;
  if (holds.length > 0 || (ids ?? schedules ?? tail) !== undefined) return true;
  return [...groups.keys(), ...expired.keys()].some(view.showsGroup);
}

/** Encodes the part of a partition's queue state that the view shows. A `copyReplaced` change installs the result in a mirror. */
export function portableState({ groups, expired, holds, ids, schedules, tail }: PartitionQueues, view: QueueView): Uint8Array {
  const shown = Object.assign(new PartitionQueues(), { holds, ids, tail });
  for (const [groupId, state] of groups) if (view.showsGroup(groupId)) shown.groups.set(groupId, state);
  for (const [groupId, position] of expired) if (view.showsGroup(groupId)) shown.expired.set(groupId, position);
  if (schedules !== undefined) {
    const all = Array.from(schedules.byName, ([name, each]) => [name, { ...each, settings: withOwner(each.settings, view) }] as const);
    shown.schedules = Object.assign(new ScheduleTable(), schedules, { byName: new Map(all) });
  }
  return joinSnapshot(new Uint8Array(), shown, [discardsSection]);
}

/**
 * Decodes the queue changes in one log entry, and filters them for a mirror, which applies them as a `copyAdvanced` change. Returns
 * undefined if the entry's effect cannot be expressed as changes, so that the whole state must be sent.
 * @throws UnknownRecordError, MalformedRecordError.
 */
export function portableChanges(payload: Uint8Array, view: QueueView): EntryChange[] | undefined {
  const changes: EntryChange[] = [];
  for (const change of decodeRecords(changeCodec, payload)) {
    const own = portableChange(change, view);
    if (own === undefined) return undefined;
    for (const each of own) changes.push(each);
  }
  return changes;
}

function portableChange(change: EntryChange, view: QueueView): readonly EntryChange[] | undefined {
  switch (change.type) {
    case 'copyAdvanced':
      return portableChanges(change.changes, view);
    case 'copyReplaced':
      return undefined;
    case 'mirror':
      return change.state.phase === 'promoted' ? undefined : [];
    case 'copyPart':
    case 'fenced':
      return [];
    // A mirror's cluster may be below the feature level that notes discards.
    case 'discardNoted':
      return view.showsGroup(change.groupId) ? [{ ...change, type: 'discarded' }] : [];
    case 'scheduleSet':
      return [{ ...change, settings: withOwner(change.settings, view) }];
    default:
      return 'groupId' in change && !view.showsGroup(change.groupId) ? [] : [change];
  }
}

function withOwner(settings: ScheduleSettings, { ownerOf }: QueueView): ScheduleSettings {
  return { ...settings, owner: ownerOf(settings.owner) };
}
