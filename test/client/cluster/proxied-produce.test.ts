/** A produce stream behind a mock of a proxy that limits the bytes of a stream. test/proxies runs the real nginx. */
import { create } from '@bufbuild/protobuf';
import { expect, test } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { ProxiedProduce } from '../../../src/client/cluster/proxied-produce.ts';
import { ProduceRequestSchema, type ProduceResponse, ProduceResponseSchema } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { fromServiceError } from '../../../src/rpc/grpc-errors.ts';
import type { StreamReceiver } from '../../../src/rpc/types.ts';
import { Collector } from '../../rpc/loopback.ts';

const MIB = 1 << 20;
const TOO_LARGE = fromServiceError(new Error('Received HTTP status code 413'), 'proxy:1');
const RESET = fromServiceError(new Error('Received RST_STREAM with code 2 (Internal server error)'), 'proxy:1');

function streamWith(bytes: number) {
  const limit = { bytes };
  const heard = new Collector<ProduceResponse>();
  const legs: { receiver: StreamReceiver<ProduceResponse>; sent: number[]; isEnded: boolean }[] = [];
  const stream = new ProxiedProduce(
    (receiver) => {
      const leg = { receiver, sent: [] as number[], isEnded: false };
      legs.push(leg);
      const end = () => Object.assign(leg, { isEnded: true });
      return { send: ({ batches }) => leg.sent.push(...batches.map(({ correlation }) => correlation)) > 0, end, cancel() {} };
    },
    heard,
    limit,
  );
  let correlation = 0;
  const batchOf = (size: number) => ({ correlation: ++correlation, recordBatch: new Uint8Array(size) });
  const send = (...sizes: number[]) => stream.send(create(ProduceRequestSchema, { batches: sizes.map(batchOf) }));
  const answer = (correlation: number) => legs.at(-1)!.receiver.message(create(ProduceResponseSchema, { results: [{ correlation }] }));
  return { limit, heard, legs, send, answer, sent: () => legs.map(({ sent }) => sent) };
}

test('batches beyond the limit wait until all earlier ones are answered, and then go out in order on a new stream', () => {
  const { heard, legs, send, answer, sent } = streamWith(MIB);
  expect([send(400_000), send(400_000, 400_000, 10)]).toEqual([true, false]);
  answer(2);
  expect([sent(), heard.drains]).toEqual([[[1, 2]], 0]);
  answer(1);
  legs[0]!.receiver.closed(undefined);
  expect(sent()).toEqual([
    [1, 2],
    [3, 4],
  ]);
  expect([legs[0]!.isEnded, heard.drains, heard.messages.length, heard.closes]).toEqual([true, 1, 2, []]);
});

test.each([
  [[MIB, MIB], MIB],
  [[904, 904], 1_000],
])('a stream of %j bytes that gets status 413 breaks with an error worth a retry, and the limit becomes %i', (sizes, learned) => {
  const { limit, heard, legs, send } = streamWith(Number.POSITIVE_INFINITY);
  send(...sizes);
  legs[0]!.receiver.closed(TOO_LARGE);
  expect([limit.bytes, heard.closes]).toMatchObject([learned, [{ code: 'NETWORK_EXCEPTION', retriable: true }]]);
});

test('a batch that is refused on a stream of its own gets that as its result, and the others go on', () => {
  const { heard, legs, send, sent } = streamWith(MIB);
  send(2 * MIB, 10);
  legs[0]!.receiver.closed(TOO_LARGE);
  const error = { code: new FlotillaError('MESSAGE_TOO_LARGE', '').number, message: expect.stringContaining('client_max_body_size') };
  expect(heard.messages).toMatchObject([{ results: [{ correlation: 1, error }] }]);
  expect([sent(), heard.closes]).toEqual([[[1], [2]], []]);
});

test.each([
  [[1], MIB],
  [[1, 2], Number.POSITIVE_INFINITY],
])('a reset shows the limit of nginx only if no byte beyond it was answered: %j', (answered, learned) => {
  const { limit, heard, legs, send, answer } = streamWith(Number.POSITIVE_INFINITY);
  send(600_000, 600_000, 10);
  for (const correlation of answered) answer(correlation);
  legs[0]!.receiver.closed(RESET);
  expect([limit.bytes, heard.closes]).toEqual([learned, [RESET]]);
});
