/** The schedules of the `jobs` workload, and a reader of their ticks. */
import { messageOf } from '../../../src/base/errors.ts';
import { type Client, SCHEDULE_HEADER, TICK_HEADER } from '../../../src/client/index.ts';
import { checkTicks, type TickHistory } from '../checker/ticks.ts';
import { recovers } from './recovery.ts';
import type { Findings } from './workload.ts';

const TOPIC = 'jepsen-ticks';
const SCHEDULES = [1, 2, 3].flatMap((seconds) => [
  { name: `every-${seconds}`, everyMs: seconds * 1_000, timing: { everyMs: seconds * 1_000 } },
  { name: `cron-${seconds}`, everyMs: seconds * 1_000, timing: { cron: `*/${seconds} * * * * *`, timeZone: 'Asia/Kathmandu' } },
]);

/** Resolves with the function that ends and checks them. Call that after all faults are healed. */
export async function startSchedules(client: Client): Promise<() => Promise<Findings>> {
  const { admin } = client;
  // Some ticks go to other partitions than the one that keeps the schedules.
  await admin.createTopic({ name: TOPIC, partitions: 3, replicas: 3, configs: { 'segment.ms': '10000' } });
  const schedules = await Promise.all(
    SCHEDULES.map(async ({ name, everyMs, timing }) => {
      const { nextTickAt } = await admin.schedules.set(TOPIC, name, { ...timing, missed: 'all', value: name });
      return { name, everyMs, firstAt: nextTickAt as number, sent: 0, ticks: [] as TickHistory['ticks'][number][] };
    }),
  );
  const failures: string[] = [];
  const consumer = client.consumer({ topics: [TOPIC], from: 'beginning' });
  const read = async () => {
    for await (const { headers } of consumer) {
      const text = (name: string) => new TextDecoder().decode(headers.find(({ key }) => key === name)?.value ?? undefined);
      const schedule = schedules.find(({ name }) => name === text(SCHEDULE_HEADER));
      if (schedule === undefined) throw new Error('a record belongs to no schedule');
      schedule.ticks.push({ plannedAt: Date.parse(text(TICK_HEADER)), readAt: Date.now() });
    }
  };
  const reading = read().catch((error: unknown) => failures.push(`the reader of ticks: ${messageOf(error)}`));
  const awaitAll = async (what: string, isDone: (schedule: (typeof schedules)[number]) => boolean) =>
    failures.push(...(await recovers(what, () => schedules.filter((each) => !isDone(each)).map(({ name }) => name))));

  return async () => {
    const untilAt = Date.now();
    await awaitAll('schedules that are behind', ({ ticks }) => ticks.some(({ plannedAt }) => plannedAt > untilAt));
    for (const schedule of schedules) schedule.sent = (await admin.schedules.pause(TOPIC, schedule.name)).sent;
    await awaitAll('ticks that are not read', ({ ticks, sent }) => ticks.length >= sent);
    await consumer.close();
    await reading;
    const lateMs = schedules.flatMap(({ ticks }) => ticks.map(({ plannedAt, readAt }) => readAt - plannedAt));
    return {
      acknowledged: lateMs.length,
      summary: [`${lateMs.length} ticks, read up to ${lateMs.reduce((a, b) => Math.max(a, b), 0)} ms late`],
      anomalies: checkTicks(schedules.map((schedule) => ({ ...schedule, untilAt }))),
      failures,
    };
  };
}
