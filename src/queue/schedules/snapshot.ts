/**
 * Section 30 of the snapshot: a topic's schedules. changes.ts specifies `settings` and `plan`.
 *
 *   varint serial, varint skipped ticks, string name and varint atMs of the last skip
 *   varint schedules, for each by name: settings, varint sinceMs, varint throughMs, varint spans, for each: varint fromMs,
 *     varint throughMs; varint lastTickMs, varint sent, varint skipped
 *   varint plans, each by partition
 *   varint deleted schedules, oldest first: string name, varint lastTickMs
 */
import { must } from '../../base/assert.ts';
import { type SnapshotSection, sorted } from '../snapshot-section.ts';
import { readPlan, readSettings, writePlan, writeSettings } from './changes.ts';
import { ScheduleTable, sizeOfSettings } from './table.ts';

export const schedulesSection: SnapshotSection = {
  number: 30,
  isEmpty: ({ schedules }) => schedules === undefined,
  write(w, { schedules }) {
    const { serial, skips, byName, plans, deleted } = must(schedules, 'an empty section is left out');
    w.varint(serial).varint(skips.count).string(skips.name).varint(skips.atMs).varint(byName.size);
    for (const [, { settings, sinceMs, throughMs, sentSpans, lastTickMs, sent, skipped }] of sorted(byName)) {
      writeSettings(w, settings).varint(sinceMs).varint(throughMs).varint(sentSpans.length);
      for (const span of sentSpans) w.varint(span[0]).varint(span[1]);
      w.varint(lastTickMs).varint(sent).varint(skipped);
    }
    w.varint(plans.size);
    for (const [, plan] of sorted(plans)) writePlan(w, plan);
    w.varint(deleted.size);
    for (const [name, lastTickMs] of deleted) w.string(name).varint(lastTickMs);
  },
  read(r, queues) {
    const table = new ScheduleTable();
    table.serial = r.varint();
    table.skips = { count: r.varint(), name: r.string(), atMs: r.varint() };
    for (let left = r.count(18); left > 0; left--) {
      const settings = readSettings(r);
      table.bytes += sizeOfSettings(settings);
      table.byName.set(settings.name, {
        settings,
        sinceMs: r.varint(),
        throughMs: r.varint(),
        sentSpans: Array.from({ length: r.count(2) }, () => [r.varint(), r.varint()] as const),
        lastTickMs: r.varint(),
        sent: r.varint(),
        skipped: r.varint(),
      });
    }
    for (let left = r.count(4); left > 0; left--) {
      const plan = readPlan(r);
      table.plans.set(plan.partition, plan);
    }
    for (let left = r.count(2); left > 0; left--) table.deleted.set(r.string(), r.varint());
    queues.schedules = table;
  },
};
