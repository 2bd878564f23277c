import { expect, it } from 'vitest';
import { ProducerState } from '../../../src/broker/partition/producer-state.ts';

it('forgets the producers whose ids the new cluster has used, also packed ones, and keeps their aborted transactions', () => {
  const state = new ProducerState(0);
  const count = 3_000;
  for (let producerId = 0; producerId < count; producerId++) {
    const offsets = { baseOffset: 2 * producerId, nextOffset: 2 * producerId + 1, index: 0 };
    state.append({ ...offsets, producerId, epoch: 3, firstSequence: 0, lastSequence: 0, logAppendTimeMs: -1, timestampMs: 0 }, true);
    state.appendMarker({ producerId, epoch: 4, serial: 1, outcome: 'abort' }, 2 * producerId + 2);
    state.committed(state.nextOffset);
  }
  state.forgetBelow(count - 1);
  const restored = ProducerState.decode(state.encode(2 * count), 2 * count);
  expect([0, count - 2, count - 1].map((producerId) => restored.epochOf(producerId))).toEqual([-1, -1, 4]);
  expect([restored.size, restored.transactions?.aborted.size]).toEqual([1, count]);
});
