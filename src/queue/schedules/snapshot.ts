/** A topic's schedules in the snapshot of its partition 0. table.ts explains the fields. */

import { must } from '../../base/assert.ts';
import { array, converted, string, struct, varint } from '../../rsm/layout.ts';
import { type SnapshotSection, sorted } from '../snapshot-section.ts';
import { scheduleSettings, tickPlan } from './changes.ts';
import { ScheduleTable, sizeOfSettings } from './table.ts';

const span = converted(
  struct({ fromMs: varint, throughMs: varint }),
  ([fromMs, throughMs]: readonly [number, number]) => ({ fromMs, throughMs }),
  ({ fromMs, throughMs }) => [fromMs, throughMs] as const,
);

const schedule = struct({
  settings: scheduleSettings,
  sinceMs: varint,
  throughMs: varint,
  sentSpans: array(span),
  lastTickMs: varint,
  sent: varint,
  skipped: varint,
});

const section = struct({
  serial: varint,
  skips: struct({ count: varint, name: string, atMs: varint }),
  /** Sorted by name. */
  schedules: array(schedule),
  /** Sorted by partition. */
  plans: array(tickPlan),
  /** The deleted schedules with their last ticks, in the order of their deletion. */
  deleted: array(struct({ name: string, lastTickMs: varint })),
});

export const schedulesSection: SnapshotSection = {
  number: 30,
  isEmpty: ({ schedules }) => schedules === undefined,
  write(w, { schedules }) {
    const { serial, skips, byName, plans, deleted } = must(schedules, 'an empty section is left out');
    section.write(w, {
      serial,
      skips,
      schedules: sorted(byName).map(([, each]) => each),
      plans: sorted(plans).map(([, plan]) => plan),
      deleted: [...deleted].map(([name, lastTickMs]) => ({ name, lastTickMs })),
    });
  },
  read(r, queues) {
    const { serial, skips, schedules, plans, deleted } = section.read(r);
    const table = new ScheduleTable();
    table.serial = serial;
    table.skips = skips;
    for (const each of schedules) {
      table.bytes += sizeOfSettings(each.settings);
      table.byName.set(each.settings.name, each);
    }
    for (const plan of plans) table.plans.set(plan.partition, plan);
    for (const { name, lastTickMs } of deleted) table.deleted.set(name, lastTickMs);
    queues.schedules = table;
  },
};
