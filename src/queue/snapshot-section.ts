/** An optional part of the queues' snapshot. snapshot.ts has the frame, and each section specifies its own body. */

import { must } from '../base/assert.ts';
import type { ByteReader, ByteWriter } from '../rsm/codec.ts';
import type { Layout } from '../rsm/layout.ts';
import type { PartitionQueues } from './partition-queues.ts';
import type { QueueState } from './queue-state.ts';

/** Writes and reads one optional part of a partition's queue snapshot. `number` identifies the part in the stored format. */
export interface SnapshotSection<State = PartitionQueues> {
  readonly number: number;
  /**
   * Whether the section has nothing to store, and so is left out of the snapshot. It must stay empty below the feature level that
   * introduced it, because older releases cannot read it.
   */
  isEmpty(state: State): boolean;
  write(w: ByteWriter, state: State): void;
  /** Reads the section into `state`. The retention holds, the groups, and the sections with lower numbers have already been read. */
  read(r: ByteReader, state: State): void;
}

/** A section that stores one field of the queues, unless that is undefined. */
export function fieldSection<Field extends 'copy' | 'tail' | 'mirror'>(
  number: number,
  field: Field,
  layout: Layout<NonNullable<PartitionQueues[Field]>>,
): SnapshotSection {
  return {
    number,
    isEmpty: (queues) => queues[field] === undefined,
    write: (w, queues) => layout.write(w, must(queues[field] ?? undefined, 'an empty section is left out')),
    read(r, queues) {
      queues[field] = layout.read(r);
    },
  };
}

/**
 * Turns a section for one group's state into a section for all groups. It stores the number of groups with a non-empty part as a varint,
 * and then, sorted by group id, each id and its part.
 */
export function groupSection(part: SnapshotSection<QueueState>): SnapshotSection {
  const filled = ({ groups }: PartitionQueues) => [...groups].filter(([, state]) => !part.isEmpty(state));
  return {
    number: part.number,
    isEmpty: (queues) => filled(queues).length === 0,
    write(w, queues) {
      const groups = sorted(filled(queues));
      w.varint(groups.length);
      for (const [groupId, state] of groups) part.write(w.string(groupId), state);
    },
    read(r, { groups }) {
      for (let left = r.count(1); left > 0; left--) {
        const groupId = r.string();
        part.read(r, must(groups.get(groupId), "a section's group is in the snapshot", groupId));
      }
    },
  };
}

/** Sorts by key, so that equal states have equal bytes. */
export function sorted<K, V>(entries: Iterable<readonly [K, V]>): (readonly [K, V])[] {
  return [...entries].sort(([a], [b]) => (a < b ? -1 : 1));
}
