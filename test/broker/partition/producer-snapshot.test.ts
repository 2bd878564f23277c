/** Tests a producer snapshot that has all of its optional parts, next to each other in any order. */
import { expect, it } from 'vitest';
import { ProducerState } from '../../../src/broker/partition/producer-state.ts';
import { RECENT_PRODUCERS } from '../../../src/broker/partition/producer-table.ts';
import { MIN_MARKER_EXPIRATION_MS } from '../../../src/broker/partition/transaction-state.ts';

function append(state: ProducerState, producerId: number, epoch: number, sequence: number, isTransactional = false): void {
  const baseOffset = state.nextOffset;
  const batch = { producerId, epoch, firstSequence: sequence, lastSequence: sequence, baseOffset, nextOffset: baseOffset + 1, index: 0 };
  state.append(batch, isTransactional);
}

const end = (state: ProducerState, producerId: number, outcome: 'commit' | 'abort') =>
  state.appendMarker({ producerId, epoch: 1, serial: producerId, outcome }, state.nextOffset + 1);

const forms: ((state: ProducerState, id: number) => unknown)[] = [
  (state, id) => append(state, id, 0, 0),
  (state, id) => [50, 51].map((sequence) => append(state, id, 0, sequence)),
  (state, id) => [append(state, id, 0, 0), append(state, id, 1, 50)],
  (state, id) => [append(state, id, 0, 50), append(state, id, 1, 0)],
  (state, id) => [append(state, id, 0, 0, true), end(state, id, 'commit')],
  (state, id) => [append(state, id, 0, 50, true), end(state, id, 'abort')],
  (state, id) => [end(state, id, 'abort'), append(state, id, 1, 0, true)],
  (state, id) => end(state, id, 'commit'),
];

/** What the partition would answer to each batch of the producer. */
function answersOf(state: ProducerState, id: number): unknown[] {
  const answer = (epoch: number, sequence: number) => {
    try {
      return state.check(id, epoch, sequence, 1)?.baseOffset ?? 'next';
    } catch (error) {
      return (error as { code: string }).code;
    }
  };
  const { transactions } = state;
  const checks = [0, 1].flatMap((epoch) => [0, 1, 50, 51].map((sequence) => answer(epoch, sequence)));
  return [...checks, transactions?.openOf(id), transactions?.lastMarkerOf(id)];
}

it.each([
  ['nothing', undefined],
  ['producers', forms[0]],
  ['markers', forms[7]],
  ['producers and markers', forms[4]],
])('gives the same answers after a restart, with %s packed', (_, crowding) => {
  const state = new ProducerState(0);
  const expected = new Map<number, unknown[]>();
  let id = 0;
  const write = (form: (typeof forms)[number]) => {
    form(state, ++id);
    state.committed(state.nextOffset);
  };
  const writeAll = (order: typeof forms) => {
    for (const form of order) {
      write(form);
      expected.set(id, answersOf(state, id));
    }
  };
  for (const order of [forms, forms.toReversed()]) {
    writeAll(order);
    for (let count = 0; crowding && count < RECENT_PRODUCERS; count++) write(crowding);
    // This seals the first generation and leaves the second one open.
    state.expire(0, 1_000);
  }
  writeAll(forms);

  const snapshot = state.encode(state.nextOffset);
  const restored = ProducerState.decode(snapshot, state.nextOffset);
  expect(new Map([...expected.keys()].map((each) => [each, answersOf(restored, each)]))).toEqual(expected);
  expect(restored.transactions?.aborted.between(0, state.nextOffset)).toHaveLength(3);
  expect(Buffer.compare(restored.encode(state.nextOffset), snapshot)).toBe(0);
  for (const each of [state, restored]) each.expire(MIN_MARKER_EXPIRATION_MS, 1_000);
  expect(Buffer.compare(restored.encode(state.nextOffset), state.encode(state.nextOffset)), 'the same rows expire').toBe(0);
});
