/** Tests offset commits as a client sees them, with a coordinator whose log the test controls. */
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { beforeEach, expect, it } from 'vitest';
import { ErrorCodes, FlotillaError } from '../../../src/base/errors.ts';
import { topicIdToBytes } from '../../../src/base/ids.ts';
import type { GroupCoordinators } from '../../../src/broker/coordinators/groups/coordinators.ts';
import type { OffsetsTopic } from '../../../src/broker/coordinators/groups/offsets-topic.ts';
import { GroupOperations } from '../../../src/broker/operations/groups/groups.ts';
import type { HostedMachine } from '../../../src/broker/partition/machine-owner.ts';
import { groupHandlers } from '../../../src/broker/rpc/groups.ts';
import {
  CommitOffsetsRequestSchema,
  type CommitOffsetsResponse,
  FetchOffsetsRequestSchema,
  type FetchOffsetsResponse,
} from '../../../src/gen/flotilla/v1/group_pb.ts';
import type { FakeGroup } from '../../rsm/fakes.ts';
import { topicId } from '../fake-replica.ts';
import { LocalCoordinator } from '../groups/local-coordinator.ts';
import { call } from '../handlers.ts';
import { type ManualEnvironment, settled } from '../manual-environment.ts';

let here: LocalCoordinator;
let environment: ManualEnvironment;
let log: FakeGroup;
let former: HostedMachine;
let coordinators: GroupCoordinators;
let handlers: ReadonlyMap<string, (request: unknown) => Promise<unknown>>;

beforeEach(async () => {
  here = new LocalCoordinator();
  ({ environment, log, coordinators } = here);
  former = await here.lead();
  const { unary } = groupHandlers(here.context, new GroupOperations({ context: here.context, coordinators, topic: {} as OffsetsTopic }));
  handlers = new Map(
    unary.map(([key, { handle }]) => [key.slice(key.lastIndexOf('/') + 1), (request) => handle(request as never, call)] as const),
  );
});

const commit = (offset: number, more: MessageInitShape<typeof CommitOffsetsRequestSchema> = {}) =>
  handlers.get('CommitOffsets')?.(
    create(CommitOffsetsRequestSchema, {
      groupId: 'g',
      offsets: [{ topicId: topicIdToBytes(topicId), partition: 0, offset: BigInt(offset) }],
      timeoutMs: 1_000,
      ...more,
    }),
  ) as Promise<CommitOffsetsResponse>;

async function committed(): Promise<bigint[]> {
  const answer = handlers.get('FetchOffsets')?.(create(FetchOffsetsRequestSchema, { groupId: 'g' })) as Promise<FetchOffsetsResponse>;
  return (await answer).offsets.map(({ offset }) => offset);
}

it('a commit that timed out can be retried, and a later commit wins', async () => {
  log.autoCommit = false;
  const first = commit(5);
  await settled();
  environment.advance(1_000);
  expect((await first).error).toMatchObject({ code: ErrorCodes.REQUEST_TIMED_OUT.code, retriable: true });
  const again = commit(5);
  const later = commit(7);
  for (let round = 0; round < 3; round++) {
    await settled();
    log.commit();
  }
  expect((await Promise.all([again, later])).map(({ error, results }) => [error, results.length])).toEqual([
    [undefined, 1],
    [undefined, 1],
  ]);
  log.autoCommit = true;
  expect(await committed()).toEqual([7n]);
});

it('commits that wait for the same log entry each get their own result', async () => {
  log.autoCommit = false;
  const first = commit(1);
  const fine = commit(2);
  const fenced = commit(3, { memberId: 'nobody', memberEpoch: 4 });
  for (let round = 0; round < 3; round++) {
    await settled();
    log.commit();
  }
  const outcomes = (await Promise.all([first, fine, fenced])).map(({ error }) => error?.code);
  expect(outcomes).toEqual([undefined, undefined, ErrorCodes.UNKNOWN_MEMBER_ID.code]);
});

it('all waiting commits get an error if the log refuses the entry', async () => {
  log.refusal = new FlotillaError('THROTTLING_QUOTA_EXCEEDED', 'full');
  const codes = async () => (await Promise.all([commit(1), commit(2), commit(3)])).map(({ error }) => error?.code);
  expect(await codes()).toEqual([1, 2, 3].map(() => ErrorCodes.THROTTLING_QUOTA_EXCEEDED.code));
  log.refusal = undefined;
  expect(await codes()).toEqual([undefined, undefined, undefined]);
  expect(await committed()).toEqual([3n]);
});

it('a replica that replaces another on this broker still coordinates after the old one is closed', async () => {
  expect((await commit(5)).error).toBeUndefined();
  await here.lead();
  await former.close();
  expect([await committed(), coordinators.leads(0)]).toEqual([[5n], true]);
});
