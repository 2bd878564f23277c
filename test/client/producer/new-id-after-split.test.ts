import { expect, it } from 'vitest';
import type { ProduceStream } from '../../../src/client/producer/produce-stream.ts';
import { append, FakeOwner, numbers, refused, send } from './queue-owner.ts';

it('a batch in doubt is sent again before a new producer id, even if a split has pushed it out of the window', async () => {
  const owner = new FakeOwner();
  const queue = await owner.queueOf({ maxInFlight: 2 });
  append(queue, 2);
  const [large] = send(queue);
  append(queue);
  send(queue);
  queue.receive(large!, refused('MESSAGE_TOO_LARGE'));
  queue.streamFailed(owner.streams.get('b1:9400') as ProduceStream, new Error('reset'));
  await owner.brokers.time.run(1_000);
  const halves = send(queue);
  expect(halves).toHaveLength(2);
  for (const half of halves) queue.receive(half, refused('UNKNOWN_PRODUCER_ID'));
  await owner.brokers.time.run(1_000);
  expect(numbers(send(queue))).toEqual([[2, 1]]);
});
