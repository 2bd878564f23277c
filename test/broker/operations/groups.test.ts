/** Tests groups without any wire protocol, with a coordinator whose log the test controls. */
import { beforeEach, describe, expect, it, test } from 'vitest';
import type { BrokerId, TopicId } from '../../../src/base/ids.ts';
import { OFFSETS_TOPIC } from '../../../src/base/internal-topics.ts';
import type { OffsetsTopic } from '../../../src/broker/coordinators/groups/offsets-topic.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import type { OffsetInput } from '../../../src/broker/operations/groups/group-input.ts';
import type { GroupMember, MemberProtocol } from '../../../src/broker/operations/groups/group-member.ts';
import { GroupOperations } from '../../../src/broker/operations/groups/groups.ts';
import { numberOf, type PartitionKey, partitionKey } from '../../../src/coordinator/group/state/partition-key.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { details, subscription } from '../../coordinator/group/fixtures.ts';
import { neverAborted } from '../../rsm/fakes.ts';
import { topicId } from '../fake-replica.ts';
import { LocalCoordinator } from '../groups/local-coordinator.ts';
import { settled } from '../manual-environment.ts';

const caller = { principal: ANONYMOUS, host: '10.0.0.1', clientId: '', listener: 'external' };
const call: Call = { caller, signal: neverAborted, timeoutMs: 0, forwarded: false };
const [first, second] = [0, 1].map((partition) => partitionKey(topicId, partition)) as [PartitionKey, PartitionKey];

let here: LocalCoordinator;
let groups: GroupOperations;
let made: number;

beforeEach(async () => {
  here = new LocalCoordinator();
  made = 0;
  const ready = async () => void made++;
  groups = new GroupOperations({ context: here.context, coordinators: here.coordinators, topic: { ready } as unknown as OffsetsTopic });
});

/** A member that records what it is told. */
class Worker implements MemberProtocol {
  readonly told: string[] = [];
  readonly member: GroupMember;
  #revision = 0;
  #sequence = 1;

  constructor(memberId: string, assignor = '') {
    const member = details(memberId, ['topic-1'], { subscription: subscription(['topic-1'], { assignor }) });
    this.member = groups.member(caller, '10.0.0.1:4242', this);
    this.member.receive({ sequence: 1, join: { groupId: 'g', member, epoch: 0, held: [] } });
  }

  acknowledge(): void {}
  assigned(assignment: Parameters<MemberProtocol['assigned']>[0]): void {
    if (assignment === undefined) return;
    this.#revision = assignment.revision;
    this.told.push([...assignment.partitions].map(numberOf).join());
  }
  requestAssignment(): void {
    this.told.push('task');
  }
  left(): void {
    this.told.push('left');
  }
  failed(error: unknown): void {
    this.told.push(String((error as { code?: string }).code));
  }

  /** Reports all partitions that the member holds now. */
  async holds(...partitions: readonly PartitionKey[]): Promise<void> {
    this.member.receive({ sequence: ++this.#sequence, held: { revision: this.#revision, partitions } });
    await settled();
  }

  async leave(): Promise<void> {
    this.member.receive({ sequence: ++this.#sequence, leave: { returning: false } });
    await settled();
  }
}

const offsets = (...given: readonly (readonly [PartitionKey, number])[]): OffsetInput[] =>
  given.map(([key, offset]) => ({ key, offset: BigInt(offset), leaderEpoch: -1, metadata: '', acknowledged: [], rewind: false }));
const commit = (given: readonly OffsetInput[], more: Partial<Call> = {}, member = { memberId: '', memberEpoch: 0 }) =>
  groups.commitOffsets({ groupId: 'g', ...member, offsets: given }, { ...call, ...more });
const committed = async (...wanted: readonly PartitionKey[]) =>
  (await groups.fetchOffsets('g', wanted, call)).committed.map(([key, { offset }]) => [numberOf(key), offset]);
const state = async () => {
  const { state: now, members } = await groups.describeGroup('g', call);
  return [now, ...members.map(({ assigned, revoked }) => `${assigned.map(numberOf)}|${revoked.map(numberOf)}`)];
};

describe('the coordinator of a group', () => {
  const leads = (brokerId: number, leaderEpoch: number) =>
    here.publish({
      type: 'partitionLeader',
      topicId: here.context.metadata.image.topicIds.get(OFFSETS_TOPIC) as TopicId,
      partition: 0,
      leader: brokerId as BrokerId,
      leaderEpoch,
    });

  it('is found by any broker once the offsets topic exists, with its address on the caller’s listener', async () => {
    await expect(groups.findCoordinator('g', call)).rejects.toMatchObject({ code: 'COORDINATOR_NOT_AVAILABLE', retriable: true });
    leads(2, 3);
    const found = { brokerId: 2, leaderEpoch: 3 };
    expect(await groups.findCoordinator('g', call)).toEqual({ ...found, address: 'host2:9092' });
    const elsewhere = { ...call, caller: { ...caller, listener: 'internal' } };
    expect([await groups.findCoordinator('g', elsewhere), made]).toEqual([{ ...found, address: '' }, 3]);
  });

  it('is not looked up for an invalid group id, and the offsets topic is not created', async () => {
    await expect(groups.findCoordinator('g'.repeat(32_768), call)).rejects.toMatchObject({ code: 'INVALID_GROUP_ID' });
    expect(made).toBe(0);
  });

  test.each<[what: string, ask: () => Promise<unknown>]>([
    ['commits', () => commit(offsets([first, 1]))],
    ['reads of offsets', () => groups.fetchOffsets('g', [], call)],
    ['descriptions', () => groups.describeGroup('g', call)],
    ['resets', () => groups.resetOffsets({ groupId: 'g', offsets: [], evict: false }, call)],
    ['deletions of offsets', () => groups.deleteOffsets('g', [], call)],
    ['deletions', () => groups.deleteGroup('g', call)],
  ])('is named in the error if another broker is asked: %s', async (_what, ask) => {
    leads(2, 3);
    await expect(ask()).rejects.toMatchObject({ code: 'NOT_COORDINATOR', leader: { brokerId: 2, leaderEpoch: 3 } });
  });

  it('lists only its own groups', async () => {
    expect((await groups.listGroups(call)).groups).toEqual([]);
    await here.lead();
    await commit(offsets([first, 1]));
    expect((await groups.listGroups(call)).groups).toMatchObject([{ group: { groupId: 'g' }, state: 'empty' }]);
  });

  it('refuses to list groups while it is loading, since some would be missing', async () => {
    await here.lead();
    const { leader } = here.log;
    leader?.lead({ ...leader.leadership, term: 2, ready: false });
    await expect(groups.listGroups(call)).rejects.toMatchObject({ code: 'COORDINATOR_LOAD_IN_PROGRESS' });
  });
});

describe('offsets of a group', () => {
  beforeEach(async () => void (await here.lead()));

  it('are committed individually, with results in request order', async () => {
    const worker = new Worker('a');
    await settled();
    const { epoch: memberEpoch } = worker.member;
    const unheld = partitionKey(topicId, 7);
    const outcomes = await commit(offsets([second, 5], [unheld, 1], [first, 3], [second, 6]), {}, { memberId: 'a', memberEpoch });
    const refused = { error: expect.objectContaining({ code: 'STALE_MEMBER_EPOCH' }) };
    expect(outcomes).toEqual([{ offset: 6 }, refused, { offset: 3 }, { offset: 6 }]);
    expect([(await committed()).sort(), await committed(first)]).toEqual([
      [
        [0, 3],
        [1, 6],
      ],
      [[0, 3]],
    ]);
  });

  it('can be reset or deleted by an operator only while the group has no members', async () => {
    await commit(offsets([first, 5], [second, 5]));
    const reset = (evict: boolean) => groups.resetOffsets({ groupId: 'g', offsets: offsets([first, 2]), evict }, call);
    const worker = new Worker('a');
    await settled();
    await expect(reset(false)).rejects.toMatchObject({ code: 'NON_EMPTY_GROUP' });
    await expect(groups.deleteOffsets('g', [first], call)).rejects.toMatchObject({ code: 'GROUP_SUBSCRIBED_TO_TOPIC' });
    await expect(groups.deleteGroup('g', call)).rejects.toMatchObject({ code: 'NON_EMPTY_GROUP' });
    await reset(true);
    expect([worker.told, await committed(first)]).toEqual([['0,1', 'UNKNOWN_MEMBER_ID'], [[0, 2]]]);
    await new Worker('a').leave();
    await groups.deleteOffsets('g', [first], call);
    expect(await committed()).toEqual([[1, 5]]);
    await groups.deleteGroup('g', call);
    await expect(groups.describeGroup('g', call)).rejects.toMatchObject({ code: 'GROUP_ID_NOT_FOUND' });
  });

  it('wait for their commit until the caller’s or the broker’s timeout, or until the caller aborts', async () => {
    here.log.autoCommit = false;
    const gone = new AbortController();
    const codes: string[] = [];
    const waits = [{ timeoutMs: 50 }, { timeoutMs: 0 }, { signal: gone.signal }].map((more, at) =>
      commit(offsets([first, 1]), more).catch(({ code }) => codes.push(`${at} ${code}`)),
    );
    await settled();
    here.environment.advance(50);
    await settled();
    expect(codes).toEqual(['0 REQUEST_TIMED_OUT']);
    gone.abort();
    await settled();
    here.environment.advance(here.context.config.requestTimeoutMs);
    await Promise.all(waits);
    expect(codes).toEqual(['0 REQUEST_TIMED_OUT', '2 ABORTED', '1 REQUEST_TIMED_OUT']);
  });
});

describe('the state of a group', () => {
  beforeEach(async () => void (await here.lead()));

  it('shows whether its members have their target assignments', async () => {
    const worker = new Worker('a');
    await settled();
    expect(await state()).toEqual(['stable', '0,1|']);
    const other = new Worker('b');
    await settled();
    const [now, ...members] = await state();
    const kept = members[0] === '0|1' ? first : second;
    expect([now, members]).toEqual(['reconciling', [kept === first ? '0|1' : '1|0', '|']]);
    await worker.holds(kept);
    expect([(await state())[0], other.told]).toEqual(['stable', ['', kept === first ? '1' : '0']]);
    await worker.leave();
    await other.leave();
    expect([await state(), worker.told.at(-1), other.told.at(-1)]).toEqual([['empty'], 'left', 'left']);
  });

  it('is `assigning` while a member computes the assignment', async () => {
    const worker = new Worker('a', 'client');
    await settled();
    expect([await state(), worker.told]).toEqual([['assigning', '|'], ['task']]);
    const { group, members } = await groups.describeGroup('g', call);
    const [described] = members;
    expect([group.protocolType, described?.member.host, described?.connected]).toEqual(['consumer', '10.0.0.1:4242', true]);
    worker.member.disconnected();
    expect((await groups.describeGroup('g', call)).members[0]?.connected).toBe(false);
  });
});
