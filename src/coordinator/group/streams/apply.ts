/** Applies the coordinator's records to a streams group. */
import { must, unreachable } from '../../../base/assert.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import { NOTHING_HELD, type StreamsGroup, type StreamsMember } from './image.ts';
import type { StreamsRecord } from './records.ts';

const NEW_GROUP: Omit<StreamsGroup, 'topology'> = {
  topics: new Map(),
  standbys: 0,
  shutdownBy: '',
  members: PersistentMap.empty(),
  revision: 0,
};

export function applyStreamsRecord(before: StreamsGroup | undefined, record: StreamsRecord): StreamsGroup {
  if (record.type === 'streamsTopology') return revised({ ...NEW_GROUP, ...before, topology: record.topology }, {});
  const group = must(before, "the record's group has a topology", record.groupId);
  const withMember = (member: StreamsMember) => revised(group, { members: group.members.with(member.memberId, member) });
  const memberOf = (memberId: string) => must(group.members.get(memberId), "the record's member exists", memberId);
  switch (record.type) {
    case 'streamsGroup':
      return revised(group, { topics: record.topics, standbys: record.standbys, shutdownBy: record.shutdownBy });
    case 'streamsMember':
      return withMember({ ...NOTHING_HELD, target: new Map(), ...group.members.get(record.member.memberId), ...record.member });
    case 'streamsTarget':
      return withMember({ ...memberOf(record.memberId), target: record.tasks });
    case 'streamsHeld':
      return withMember({ ...memberOf(record.memberId), epoch: record.epoch, previousEpoch: record.previousEpoch, held: record.held });
    default:
      return unreachable(record);
  }
}

export function withoutStreamsMember(group: StreamsGroup, memberId: string): StreamsGroup {
  const members = group.members.without(memberId);
  return revised(group, { members, shutdownBy: members.size > 0 ? group.shutdownBy : '' });
}

function revised(group: StreamsGroup, change: Partial<StreamsGroup>): StreamsGroup {
  return { ...group, ...change, revision: (group.revision + 1) % 2 ** 31 };
}
