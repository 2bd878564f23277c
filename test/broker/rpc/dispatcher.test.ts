import { create } from '@bufbuild/protobuf';
import { beforeEach, expect, it } from 'vitest';
import { ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { Dispatcher } from '../../../src/broker/rpc/dispatcher.ts';
import { featureServices } from '../../../src/features/catalog.ts';
import { Data, ListOffsetsRequestSchema } from '../../../src/gen/flotilla/v1/data_pb.ts';
import { DeleteGroupRequestSchema, DeleteGroupResponseSchema, Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { methodKey, unaryHandler } from '../../../src/rpc/types.ts';
import { outcome } from '../batches.ts';
import { call } from '../handlers.ts';
import { ManualEnvironment } from '../manual-environment.ts';

const method = Groups.method.deleteGroup;
const request = create(DeleteGroupRequestSchema, { groupId: 'g' });

let dispatcher: Dispatcher;

beforeEach(() => {
  dispatcher = new Dispatcher(new ManualEnvironment(), featureServices);
});

const ask = () => outcome(dispatcher.unary.get(methodKey(method))!.handle(request as never, call));

it('returns a retriable error for a method that has no handler yet, or no longer has one', async () => {
  expect(await ask()).toBe('BROKER_NOT_AVAILABLE');
  dispatcher.addUnary(unaryHandler(method, async () => create(DeleteGroupResponseSchema)));
  expect(await ask()).toMatchObject({ $typeName: 'flotilla.v1.DeleteGroupResponse' });
  dispatcher.clear();
  expect(await ask()).toBe('BROKER_NOT_AVAILABLE');
  const listOffsets = dispatcher.unary.get(methodKey(Data.method.listOffsets))!;
  expect(await outcome(listOffsets.handle(create(ListOffsetsRequestSchema) as never, call))).toBe('BROKER_NOT_AVAILABLE');
});

it('counts successful, failed and in-flight calls', async () => {
  const late = Promise.withResolvers<void>();
  const { code } = ErrorCodes.INVALID_GROUP_ID;
  const answers = [
    async () => create(DeleteGroupResponseSchema),
    async () => create(DeleteGroupResponseSchema, { error: { code } }),
    () => Promise.reject(new FlotillaError('INVALID_GROUP_ID', 'no')),
    async () => {
      await late.promise;
      return create(DeleteGroupResponseSchema);
    },
  ];
  dispatcher.addUnary(unaryHandler(method, () => answers.shift()!()));
  for (let call = 0; call < 4; call++) await ask();
  const counts = dispatcher.requests.of(method);
  expect([counts.succeeded, counts.failed, counts.inFlight]).toEqual([1, new Map([[code, 2]]), 1]);
  late.resolve();
  await outcome(late.promise);
  expect([counts.succeeded, counts.inFlight]).toEqual([2, 0]);
});
