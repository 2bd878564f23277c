import { describe, expect, test } from 'vitest';
import { FlotillaError } from '../../../../src/base/errors.ts';
import { CommitQueue, MAX_WAITING_COMMITS } from '../../../../src/coordinator/group/offsets/commit-queue.ts';
import { type Commit, MAX_ACKNOWLEDGED_RANGES, type OffsetToCommit } from '../../../../src/coordinator/group/offsets/offsets.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import type { GroupsImage } from '../../../../src/coordinator/group/state/image.ts';
import { partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import { type GroupRecord, groupCodec } from '../../../../src/coordinator/group/state/records.ts';
import { encodeRecords } from '../../../../src/rsm/codec.ts';
import { MAX_OPERATION_BYTES } from '../../../../src/rsm/runtime.ts';
import type { Operation } from '../../../../src/rsm/types.ts';
import { uuid } from '../../../metadata/arbitrary.ts';
import { outcome, settled } from '../../../rsm/fakes.ts';

function commit(offset: number, more: Partial<Commit> & { partitions?: number; each?: Partial<OffsetToCommit> } = {}): Commit {
  const { partitions = 1, each, ...rest } = more;
  const one = { offset, leaderEpoch: 1, metadata: '', acknowledged: [], rewind: false, ...each };
  const offsets = new Map(Array.from({ length: partitions }, (_, number) => [partitionKey(uuid(1), number), one]));
  return { groupId: 'g', memberId: '', memberEpoch: 0, offsets, ...rest };
}

/** A queue whose entries commit when the test lets them. */
class Log {
  image: GroupsImage = noGroups;
  readonly entries: GroupRecord[][] = [];
  readonly #open: (() => void)[] = [];
  failure: FlotillaError | undefined;
  readonly queue = new CommitQueue({ run: (operation) => this.#run(operation), nowMs: () => 7 });

  async #run<Response>(operation: Operation<GroupsImage, GroupRecord, Response>): Promise<Response> {
    const { records, response } = operation(this.image);
    this.entries.push([...records]);
    await new Promise<void>((resolve) => this.#open.push(resolve));
    if (this.failure !== undefined) throw this.failure;
    this.image = applyGroupRecords(this.image, records).state;
    return response;
  }

  async commitOne(): Promise<void> {
    this.#open.shift()?.();
    await settled();
  }

  async commitAll(): Promise<void> {
    while (this.#open.length > 0) await this.commitOne();
  }

  offsetOf(groupId: string) {
    return this.image.groups.get(groupId)?.offsets.get(partitionKey(uuid(1), 0));
  }
}

describe('commits in the commit queue', () => {
  test('are written at once if the queue is idle and share the next entry otherwise, each with its own result', async () => {
    const log = new Log();
    const seen = [1, 2, 3].map((offset) => outcome(log.queue.commit(commit(offset, { groupId: `g${offset}` }))));
    const refused = outcome(log.queue.commit(commit(4, { memberId: 'nobody' })));
    expect(log.entries).toHaveLength(1);
    await log.commitOne();
    expect([seen[0]?.value, seen[1]]).toEqual([new Map([[partitionKey(uuid(1), 0), { offset: 1 }]]), {}]);
    await log.commitAll();
    expect(log.entries).toHaveLength(2);
    expect(seen.map(({ value }) => [...(value as Map<string, unknown>).values()])).toEqual([
      [{ offset: 1 }],
      [{ offset: 2 }],
      [{ offset: 3 }],
    ]);
    expect(refused.code).toBe('UNKNOWN_MEMBER_ID');
    expect([1, 2, 3].map((id) => log.offsetOf(`g${id}`))).toMatchObject([1, 2, 3].map((offset) => ({ offset, committedAtMs: 7 })));
  });

  test('all fail if their entry fails, and can be retried', async () => {
    const log = new Log();
    const first = outcome(log.queue.commit(commit(1)));
    const [one, other] = [commit(2), commit(3, { memberId: 'nobody' })].map((each) => outcome(log.queue.commit(each)));
    await log.commitOne();
    log.failure = new FlotillaError('NOT_COORDINATOR', 'deposed');
    await log.commitAll();
    expect([first.code, one?.code, other?.code]).toEqual([undefined, 'NOT_COORDINATOR', 'NOT_COORDINATOR']);
    expect(log.offsetOf('g')).toMatchObject({ offset: 1 });
    log.failure = undefined;
    const again = outcome(log.queue.commit(commit(2)));
    await log.commitAll();
    expect(again.code).toBeUndefined();
    expect(log.offsetOf('g')).toMatchObject({ offset: 2 });
  });

  test('beyond the limit are refused and can be retried, and the waiting commits all finish', async () => {
    const log = new Log();
    const nothing = commit(0, { partitions: 0 });
    const waiting = Array.from({ length: MAX_WAITING_COMMITS }, () => log.queue.commit(nothing));
    waiting.push(log.queue.commit(commit(5)));
    const refused = outcome(log.queue.commit(commit(0)));
    await settled();
    expect(refused.error).toMatchObject({ code: 'THROTTLING_QUOTA_EXCEEDED', message: '10000 commits are already waiting. Try again.' });
    await log.commitAll();
    await Promise.all(waiting);
    expect(log.offsetOf('g')).toMatchObject({ offset: 5 });
    const after = outcome(log.queue.commit(commit(6)));
    await log.commitAll();
    expect(after.code).toBeUndefined();
  });

  test.each<[string, number, Parameters<typeof commit>[1]]>([
    ['of many partitions', 12, { partitions: 1_000 }],
    ['with long metadata', 10, { partitions: 30, each: { metadata: 'é'.repeat(2_000) } }],
    [
      'with many acknowledged ranges',
      30,
      {
        partitions: 20,
        each: {
          acknowledged: Array.from({ length: MAX_ACKNOWLEDGED_RANGES }, (_, at) => ({ first: 300 * (at + 1), last: 300 * (at + 1) + 200 })),
        },
      },
    ],
    ['of groups with long names', 12_000, { groupId: 'g'.repeat(200), partitions: 0 }],
  ])('%s are split in order into entries that fit the size limit', async (_what, count, more) => {
    const log = new Log();
    const done = Array.from({ length: Math.min(count, MAX_WAITING_COMMITS) }, () => log.queue.commit(commit(1, more)));
    done.push(log.queue.commit(commit(7, { groupId: 'last' })));
    await log.commitAll();
    await Promise.all(done);
    expect(log.entries.length).toBeGreaterThan(2);
    for (const records of log.entries) expect(encodeRecords(groupCodec, records).length).toBeLessThan(MAX_OPERATION_BYTES);
    expect(log.offsetOf('last')).toMatchObject({ offset: 7 });
  });

  test('that are small share one entry by the thousands', async () => {
    const log = new Log();
    const done = Array.from({ length: 2_001 }, (_, at) => log.queue.commit(commit(at)));
    await log.commitAll();
    await Promise.all(done);
    expect(log.entries.length).toBe(2);
  });
});
