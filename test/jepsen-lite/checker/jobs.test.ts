import { expect, test } from 'vitest';
import type { FoundAnomaly } from '../workloads/workload.ts';
import { checkJobIds, type JobIdHistory } from './job-ids.ts';
import { CLOCK_ERROR_MS, checkJobs, type JobDelivery } from './jobs.ts';
import { checkLimits, type LimitHistory } from './limits.ts';
import { checkTicks } from './ticks.ts';

const kindsOf = (found: Record<string, FoundAnomaly>) => Object.entries(found).flatMap(([name, { count }]) => (count > 0 ? name : []));

const failed = { id: 1, key: undefined, attempt: 1, begun: 0, ended: 10, earlyMs: 0, isAccepting: false, accepted: undefined };
const accepted = { ...failed, attempt: 2, begun: 20, ended: 30, isAccepting: true, accepted: 35 };

test.each<[string, JobDelivery[], number[], string[]]>([
  ['a retry that is accepted', [failed, accepted], [], []],
  ['a dead letter', [failed], [1], []],
  ['a job that comes again after an unconfirmed acknowledgement', [{ ...failed, isAccepting: true }, accepted], [], []],
  ['a job that never came', [], [], ['lost-job']],
  ['a job that was only released', [failed], [], ['lost-job']],
  ['an early job', [{ ...accepted, earlyMs: CLOCK_ERROR_MS + 1 }], [], ['early-job']],
  ['a delivery after the confirmation', [accepted, { ...failed, begun: 40, ended: 50 }], [], ['repeated-job']],
  ['an accepted job that is dead', [accepted], [1], ['repeated-job']],
  ['two workers on one job', [{ ...failed, ended: 21 }, accepted], [], ['two-holders']],
  ['two workers on different jobs', [{ ...failed, id: 2, ended: 21 }, accepted], [], []],
  ['two workers on one key', [{ ...failed, id: 2, ended: 21 }, accepted].map((each) => ({ ...each, key: 'k' })), [], ['two-holders']],
])('%s', (_, deliveries, dead, expected) => {
  expect(kindsOf(checkJobs({ sent: [1], deliveries, dead: new Set(dead) }))).toEqual(expected);
});

const first = { id: 1, copy: 1, begun: 100 };

test.each<[string, Partial<JobIdHistory>, string[]]>([
  ['a retry of one send', { deliveries: [first, first] }, []],
  ['two sends of one id', { deliveries: [first, { ...first, copy: 2 }] }, ['duplicate-id']],
  ['a delivery before the cancellation', { cancelled: new Map([[1, 101]]) }, []],
  ['a delivery after the cancellation', { cancelled: new Map([[1, 99]]) }, ['cancelled-job']],
  ['a delivery before the job was rescheduled', { rescheduled: new Map([[1, { confirmed: 101, due: 5_000 }]]) }, []],
  ['a delivery at the new time', { rescheduled: new Map([[1, { confirmed: 0, due: 100 }]]) }, []],
  ['a delivery at the old time', { rescheduled: new Map([[1, { confirmed: 0, due: 5_000 }]]) }, ['old-due-time']],
])('ids: %s', (_, history, expected) => {
  expect(kindsOf(checkJobIds({ deliveries: [first], cancelled: new Map(), rescheduled: new Map(), ...history }))).toEqual(expected);
});

const evenly = (length: number, everyMs: number, workMs: number, from = 0) =>
  Array.from({ length }, (_, id) => ({ id, begun: from + id * everyMs, ended: from + id * everyMs + workMs }));

test.each<[string, Partial<LimitHistory['capped']>, string[]]>([
  ['jobs right at both limits', {}, []],
  ['one job too many at a time', { deliveries: evenly(3, 100, 201) }, ['over-concurrency']],
  ['a rate that is a tenth too high', { deliveries: evenly(100, 90, 1) }, ['over-rate']],
  ['jobs that were held up on their way', { deliveries: evenly(6, 1, 1) }, []],
  ['a burst after a quiet time', { deliveries: [...evenly(1, 1, 1), ...evenly(7, 1, 1, 60_000)] }, ['over-rate']],
  ['jobs that were on their way at a pause', { pauses: [{ from: 1_000, to: 1_550 }] }, []],
  ['a job in a pause', { pauses: [{ from: 1_000, to: 1_650 }] }, ['job-in-pause']],
])('limits: %s', (_, history, expected) => {
  const group = { deliveries: evenly(100, 100, 200), concurrency: 2, perSecond: 10, pauses: [], ...history };
  expect(kindsOf(checkLimits({ capped: group, paced: group, transitMs: 500 }))).toEqual(expected);
});

test.each<[string, number[], { sent?: number; readAt?: number }, string[]]>([
  ['each tick once', [2, 4, 6], {}, []],
  ['a further tick before the schedule is paused', [2, 4, 6, 8], {}, []],
  ['no first tick', [4, 6], {}, ['lost-tick']],
  ['no last tick', [2, 4], {}, ['lost-tick']],
  ['a tick twice', [2, 4, 4, 6], {}, ['repeated-tick']],
  ['a tick between two', [2, 3, 4, 6], {}, ['stray-tick']],
  ['a tick before the first', [0, 2, 4, 6], {}, ['stray-tick']],
  ['an early tick', [2, 4, 6], { readAt: 4_000 }, ['early-tick']],
  ['a wrong count', [2, 4, 6], { sent: 4 }, ['miscounted-ticks']],
])('ticks: %s', (_, seconds, { sent = seconds.length, readAt = 9_000 }, expected) => {
  const ticks = seconds.map((second) => ({ plannedAt: second * 1_000, readAt }));
  expect(kindsOf(checkTicks([{ name: 'even', firstAt: 2_000, everyMs: 2_000, untilAt: 6_000, sent, ticks }]))).toEqual(expected);
});
