import { expect, test } from 'vitest';
import { Acknowledgements } from '../../src/client/queue/acknowledgements.ts';
import { Pace } from '../../src/client/queue/pace.ts';

test('a worker asks for one job at a time while handlers compute as they start', () => {
  const pace = new Pace(4);
  const roomAfter = (tookMs: number) => {
    pace.started(1, tookMs, 1);
    return pace.room(0);
  };
  expect([1, 2_000, 50, 1, 1, 1].map(roomAfter)).toEqual([4, 1, 1, 2, 4, 4]);
});

test('a worker runs fewer handlers while they block the event loop', () => {
  const pace = new Pace(16);
  const placesAfter = (lateShare: number) => {
    pace.started(pace.places, 0, pace.places);
    pace.checked(lateShare, 0);
    return pace.room(0);
  };
  expect([0, 1, 0.1, 0, 0, 0, 50].map(placesAfter)).toEqual([16, 3, 3, 6, 12, 16, 1]);
});

test('an acknowledgement is given up after a minute of attempts, but not after a blocked event loop', () => {
  const all = new Acknowledgements();
  all.add({ lock: { partition: 0, holder: 'w', offset: 0 }, outcome: { type: 'accept' }, done: undefined }, 0);
  let nowMs = 600_000;
  for (; !all.isEmpty; nowMs += 1_000) all.take(() => undefined, nowMs);
  expect(nowMs).toBe(652_000);
});
