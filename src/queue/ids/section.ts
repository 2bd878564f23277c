/**
 * The job ids in a partition's snapshot, as section 10 (../snapshot.ts):
 *
 *   varint checkedTo, varint duplicates, varint cancelled, varint misplaced, varint partitionCount, varint grownAtMs
 *   varint arrivals, for each: varint offset, varint atMs
 *   varint rescheduled jobs, for each by offset: varint offset, varint dueMs
 *   the skipped offsets (offset-set.ts)
 *   the table (id-table.ts)
 */
import { must } from '../../base/assert.ts';
import type { SnapshotSection } from '../snapshot-section.ts';
import { JobIds } from './job-ids.ts';

export const idsSection: SnapshotSection = {
  number: 10,
  isEmpty: ({ ids }) => ids === undefined,
  write(w, { ids }) {
    const { checkedTo, counts, partitionCount, grownAtMs, arrivals, rescheduled, skipped, table } = must(
      ids,
      'a written section is filled',
    );
    w.varint(checkedTo).varint(counts.duplicates).varint(counts.cancelled).varint(counts.misplaced);
    w.varint(partitionCount).varint(grownAtMs).varint(arrivals.length);
    for (const { offset, atMs } of arrivals) w.varint(offset).varint(atMs);
    w.varint(rescheduled.size);
    for (const { offset, timeMs } of rescheduled.rows()) w.varint(offset).varint(timeMs);
    skipped.write(w);
    table.write(w);
  },
  read(r, queues) {
    const ids = new JobIds();
    ids.checkedTo = r.varint();
    Object.assign(ids.counts, { duplicates: r.varint(), cancelled: r.varint(), misplaced: r.varint() });
    ids.partitionCount = r.varint();
    ids.grownAtMs = r.varint();
    ids.arrivals = Array.from({ length: r.count(2) }, () => ({ offset: r.varint(), atMs: r.varint() }));
    for (let left = r.count(2); left > 0; left--) ids.setDue(r.varint(), r.varint());
    ids.skipped.read(r);
    ids.table.read(r);
    queues.ids = ids;
  },
};
