/**
 * Streams groups in the coordinator's log and checkpoints. image.ts and topology.ts explain the fields.
 *
 * Of the records in state/records.ts, `group`, `memberRemoved` and those of offsets apply to streams groups too, and `classicGeneration`
 * discards their state. Each record here, and `memberRemoved`, adds one to the group's revision.
 */

import { must } from '../../../base/assert.ts';
import { PersistentMap } from '../../../metadata/persistent-map.ts';
import {
  array,
  bytesOf,
  converted,
  ids,
  type Layout,
  map,
  names,
  oneOf,
  optional,
  type RecordOf,
  record,
  settings,
  string,
  struct,
  type ValueOf,
  varint,
  varintPlusOne,
} from '../../../rsm/layout.ts';
import type { StreamsGroup, StreamsMember } from './image.ts';
import { bySubtopology, type TaskId, taskId } from './tasks.ts';
import type { Topology } from './topology.ts';

/** varint subtopologies, for each by id: string id, varint tasks, for each in order: varint partition, the value. */
function byTask<Value>(layout: Layout<Value>): Layout<ReadonlyMap<TaskId, Value>> {
  return {
    minBytes: 1,
    write(w, tasks) {
      const subtopologies = bySubtopology(tasks.keys());
      w.varint(subtopologies.size);
      for (const [id, partitions] of subtopologies) {
        w.string(id).varint(partitions.length);
        for (const partition of partitions)
          layout.write(w.varint(partition), must(tasks.get(taskId(id, partition)), 'a key of the map', id));
      }
    },
    read(r) {
      const tasks = new Map<TaskId, Value>();
      for (let subtopologies = r.count(2); subtopologies > 0; subtopologies--) {
        const id = r.string();
        for (let left = r.count(2); left > 0; left--) tasks.set(taskId(id, r.varint()), layout.read(r));
      }
      return tasks;
    },
  };
}

const internalTopics = array(struct({ name: string, partitions: varint, replicas: varintPlusOne, configs: settings }));

const subtopology = struct({
  id: string,
  sources: names,
  repartitionSources: internalTopics,
  repartitionSinks: names,
  changelogs: internalTopics,
  copartitions: array(names),
});
const topology: Layout<Topology> = struct({ epoch: varint, subtopologies: array(subtopology) });

const groupDetails = { topics: map(string, struct({ topicId: ids.topic, partitions: varint })), standbys: varint, shutdownBy: string };

const memberDetails = struct({
  memberId: string,
  clientId: string,
  host: string,
  rack: string,
  rebalanceTimeoutMs: varint,
  topologyEpoch: varint,
  processId: string,
  endpoint: optional(struct({ host: string, port: varint })),
  tags: settings,
});

const role = oneOf(['active', 'standby'] as const, 'role of a task');
const state = oneOf(['offered', 'owned', 'revoked'] as const, 'state of a task');
const target = byTask(role);
const holdings = { epoch: varint, previousEpoch: varint, held: byTask(struct({ role, epoch: varint, state })) };

export const streamsRecords = {
  streamsTopology: record(22, { groupId: string, topology }),
  streamsGroup: record(23, { groupId: string, ...groupDetails }),
  /** An existing member keeps its epochs, target and tasks. */
  streamsMember: record(24, { groupId: string, member: memberDetails }),
  streamsTarget: record(25, { groupId: string, memberId: string, tasks: target }),
  streamsHeld: record(26, { groupId: string, memberId: string, ...holdings }),
};

/** A record in the coordinator's log that changes a streams group: its topology, its settings, a member, or a member's tasks. */
export type StreamsRecord = RecordOf<typeof streamsRecords>;

const members = converted(
  array(struct({ ...memberDetails.fields, target, ...holdings })),
  (byId: PersistentMap<string, StreamsMember>) => [...byId.valuesByKey()],
  (list) => PersistentMap.from(list.map((member) => [member.memberId, member])),
);

/** A whole group in a checkpoint. */
export const streamsGroup: Layout<StreamsGroup> = struct({ topology, ...groupDetails, revision: varint, members });

/** Encodes a topology for comparison. Equal topologies have equal bytes. */
export function topologyBytes(value: Topology): Uint8Array {
  return bytesOf(topology, value);
}

/** Encodes a member's details for comparison. Equal details have equal bytes. */
export function memberBytes(member: ValueOf<typeof memberDetails>): Uint8Array {
  return bytesOf(memberDetails, member);
}
