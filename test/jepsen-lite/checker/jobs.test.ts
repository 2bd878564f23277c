import { expect, test } from 'vitest';
import { CLOCK_ERROR_MS, checkJobs, type JobDelivery } from './jobs.ts';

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
  const found = Object.entries(checkJobs({ sent: [1], deliveries, dead: new Set(dead) }));
  expect(found.filter(([, { count }]) => count > 0).map(([name]) => name)).toEqual(expected);
});
