/** The group coordinators that a transactional producer caches. */
import { expect, test } from 'vitest';
import type { Cluster } from '../../../src/client/cluster/cluster.ts';
import { OffsetCommitter } from '../../../src/client/transaction/offsets.ts';
import { Groups } from '../../../src/gen/flotilla/v1/group_pb.ts';
import { ManualEnvironment } from '../../broker/manual-environment.ts';

const groups = (from: number, to: number) => Array.from({ length: to - from }, (_, at) => `g${from + at}`);

/** Returns a function that commits for each group, checks who received the commits, and returns the groups that were looked up. */
function open(): (groupIds: readonly string[]) => Promise<string[]> {
  const lookups: string[] = [];
  const commits: string[][] = [];
  const channelTo = (address: string) => ({
    unary: async (method: unknown, { groupId }: { groupId: string }) => {
      if (method === Groups.method.findCoordinator) lookups.push(groupId);
      else commits.push([groupId, address]);
      return { coordinator: { address: `coordinator of ${groupId}` }, results: [] };
    },
  });
  const { signal } = new AbortController();
  const cluster = {
    environment: new ManualEnvironment(),
    metadata: { addresses: () => ['bootstrap'] },
    channels: { get: channelTo },
    reach: { watch: (_: string, call: unknown) => call },
    closing: signal,
  };
  const committer = new OffsetCommitter(cluster as unknown as Cluster, 'id');
  return async (groupIds) => {
    for (const group of groupIds)
      await committer.send({ producerId: 1, epoch: 0 }, { group, memberId: '', memberEpoch: 0, offsets: [] }, signal);
    expect(commits.splice(0)).toEqual(groupIds.map((group) => [group, `coordinator of ${group}`]));
    return lookups.splice(0);
  };
}

test('each group is looked up once, and its offsets go to its own coordinator', async () => {
  expect(await open()([...groups(0, 90), ...groups(0, 90).reverse()])).toEqual(groups(0, 90));
});

test('after several times as many groups as fit, the first are forgotten and new ones are still cached', async () => {
  const commit = open();
  expect(await commit(groups(0, 350))).toEqual(groups(0, 350));
  expect(await commit([...groups(0, 10), ...groups(0, 10)])).toEqual(groups(0, 10));
});
