import { describe, expect, test } from 'vitest';
import {
  type Join,
  joinRecords,
  releaseRecords,
  removeRecords,
  subscribeRecords,
} from '../../../../src/coordinator/group/members/membership.ts';
import { applyGroupRecords, noGroups } from '../../../../src/coordinator/group/state/apply.ts';
import type { MemberDetails, Subscription } from '../../../../src/coordinator/group/state/image.ts';
import { type PartitionKey, partitionKey } from '../../../../src/coordinator/group/state/partition-key.ts';
import type { GroupRecord } from '../../../../src/coordinator/group/state/records.ts';
import { uuid } from '../../../metadata/arbitrary.ts';
import { details, refusalOf, subscription } from '../fixtures.ts';

const [p0, p1, p2] = [0, 1, 2].map((number) => partitionKey(uuid(1), number)) as [PartitionKey, PartitionKey, PartitionKey];

/** Group `g`, as built from its log. */
class GroupLog {
  image = noGroups;
  readonly connected = new Set<string>();
  maxMembers = 3;

  apply(records: readonly GroupRecord[]): readonly GroupRecord[] {
    this.image = applyGroupRecords(this.image, records).state;
    return records;
  }

  join(memberId: string, more: Partial<MemberDetails> = {}, returns: Partial<Pick<Join, 'epoch' | 'held'>> = {}) {
    const join = { groupId: 'g', member: details(memberId, ['t'], more), epoch: 0, held: new Set<PartitionKey>(), ...returns };
    const input = { isConnected: (id: string) => this.connected.has(id), maxMembers: this.maxMembers };
    return this.apply(joinRecords(this.image, join, input));
  }

  /** Sets a member's target, and the partitions that it has held since `epoch`. */
  give(memberId: string, epoch: number, target: readonly PartitionKey[], held = target): void {
    this.apply([
      { type: 'target', groupId: 'g', memberId, partitions: new Set(target) },
      { type: 'held', groupId: 'g', memberId, epoch, partitions: new Map(held.map((key) => [key, epoch])) },
    ]);
  }

  leave(nowMs: number, ...memberIds: string[]) {
    return this.apply(removeRecords(this.image, 'g', memberIds, nowMs));
  }

  get group() {
    return this.image.groups.get('g')!;
  }

  member(memberId: string) {
    return this.group.members.get(memberId);
  }
}

/** One member with two partitions since epoch 5. */
function withMember(more: Partial<MemberDetails> = {}): GroupLog {
  const log = new GroupLog();
  log.join('m', more);
  log.give('m', 5, [p0, p1]);
  return log;
}

describe('a joining member', () => {
  test('is added without partitions and raises the group epoch', () => {
    const log = new GroupLog();
    log.join('m');
    expect(log.group).toMatchObject({
      protocolType: 'consumer',
      epoch: 1,
      assignmentEpoch: 0,
      assignor: '',
      metadataIndex: 0,
      emptySinceMs: 0,
    });
    expect(log.member('m')).toEqual({ ...details('m', ['t']), epoch: 0, target: new Set(), held: new Map() });
    log.join('n');
    expect([log.group.epoch, log.group.members.size]).toEqual([2, 2]);
  });

  test('clears the time since which the group was empty', () => {
    const log = withMember();
    log.leave(77, 'm');
    expect(log.group.emptySinceMs).toBe(77);
    log.join('n');
    expect(log.group.emptySinceMs).toBe(0);
  });

  test('with a known member id keeps its target, but holds no partitions', () => {
    const log = withMember();
    log.connected.add('m');
    log.join('m', { host: 'elsewhere' });
    expect(log.member('m')).toMatchObject({ host: 'elsewhere', epoch: 0, target: new Set([p0, p1]), held: new Map() });
    expect(log.group.epoch).toBe(1);
    log.join('m', { subscription: subscription(['u']) });
    expect(log.group.epoch).toBe(2);
  });

  test('that replaces an earlier process of its instance takes over its target without a new assignment', () => {
    const log = withMember({ instanceId: 'i' });
    log.join('n', { instanceId: 'i' });
    expect([...log.group.members.keys()]).toEqual(['n']);
    expect(log.member('n')).toMatchObject({ epoch: 0, target: new Set([p0, p1]), held: new Map() });
    expect(log.group.epoch).toBe(1);
  });

  test('is refused while another process of its instance is connected, and the error names that process', () => {
    const log = withMember({ instanceId: 'i', host: 'h7' });
    log.connected.add('m');
    expect(refusalOf(() => log.join('n', { instanceId: 'i' }))).toMatch(
      /^UNRELEASED_INSTANCE_ID: .*group\.instance\.id i \(m, h7\) is in group g\. Stop it, or give this member another id/,
    );
    expect(refusalOf(() => log.join('n', { instanceId: 'j' }))).toBe('none');
  });

  test('without an instance id replaces no other member', () => {
    const log = withMember();
    log.join('n');
    expect([...log.group.members.keys()].sort()).toEqual(['m', 'n']);
    expect(log.member('n')?.target).toEqual(new Set());
  });

  test('is refused only if the group is full now, and existing members can always rejoin', () => {
    const log = new GroupLog();
    for (let round = 0; round < 10; round++) {
      log.join(`r${round}`);
      log.leave(1, `r${round}`);
    }
    for (const id of ['a', 'b', 'c']) log.join(id, { instanceId: id });
    expect(refusalOf(() => log.join('d'))).toBe(
      'GROUP_MAX_SIZE_REACHED: Group g has 3 members, and group.consumer.max.size=3. Raise the limit, or use fewer members.',
    );
    expect(refusalOf(() => log.join('a', { instanceId: 'a' }))).toBe('none');
    expect(refusalOf(() => log.join('successor', { instanceId: 'b' }))).toBe('none');
    log.leave(1, 'c');
    expect(refusalOf(() => log.join('d'))).toBe('none');
  });
});

describe('a returning member', () => {
  const back = (log: GroupLog, epoch: number, held: readonly PartitionKey[], more: Partial<MemberDetails> = {}) =>
    log.join('m', more, { epoch, held: new Set(held) });

  test('keeps its partitions, and nothing is written if nothing changed', () => {
    const log = withMember();
    expect(back(log, 5, [p0, p1])).toEqual([]);
    // This is the last epoch that the member was told.
    expect(back(log, 4, [p0, p1])).toEqual([]);
  });

  test('releases the partitions that it no longer reports, unless they are in its target', () => {
    const log = withMember();
    log.give('m', 5, [p0], [p0, p1, p2]);
    back(log, 5, [p2]);
    expect([...log.member('m')!.held.keys()].sort()).toEqual([p0, p2]);
    expect(log.member('m')!.epoch).toBe(5);
  });

  test.each([
    [6, [p0], 'an epoch that it was never given'],
    [5, [p0, p2], 'a partition that it was not given'],
  ])('in epoch %i with %j is fenced: it names %s', (epoch, held) => {
    expect(refusalOf(() => back(withMember(), epoch, held))).toMatch(
      new RegExp(
        `^FENCED_MEMBER_EPOCH: Member m reports epoch ${epoch}, but group g has it at epoch 5 .*\\. Drop all partitions and join again`,
      ),
    );
  });

  test('that was removed is told to rejoin, or that another process replaced it', () => {
    const log = withMember({ instanceId: 'i' });
    log.leave(1, 'm');
    expect(refusalOf(() => back(log, 5, [p0], { instanceId: 'i' }))).toMatch(/^UNKNOWN_MEMBER_ID: Group g has no member m\. .*Join again/);
    log.join('n', { instanceId: 'i', host: 'h8' });
    expect(refusalOf(() => back(log, 5, [p0], { instanceId: 'i' }))).toMatch(
      /^FENCED_INSTANCE_ID: .*group\.instance\.id i \(n, h8\) took the place of this one in group g/,
    );
    expect(refusalOf(() => back(log, 5, [p0]))).toMatch(/^UNKNOWN_MEMBER_ID/);
  });

  test('from another host has its host updated and keeps its partitions', () => {
    const log = withMember();
    expect(back(log, 5, [p0, p1], { host: 'elsewhere' })).toHaveLength(1);
    expect(log.member('m')).toMatchObject({ host: 'elsewhere', epoch: 5, held: new Map([p0, p1].map((key) => [key, 5])) });
    expect(log.group.epoch).toBe(1);
  });
});

const { topics, ...rest } = subscription(['t', 'u'], { pattern: 'v.*', assignor: 'range', userData: new Uint8Array([1, 2]) });
const before: Subscription = { topics, ...rest };

describe.each([
  ['other topics', { topics: ['t', 'w'] }],
  ['fewer topics', { topics: ['t'] }],
  ['more topics', { topics: ['t', 'u', 'v'] }],
  ['another pattern', { pattern: 'w.*' }],
  ['another assignor', { assignor: 'uniform' }],
  ['other data for its assignor', { userData: new Uint8Array([1, 3]) }],
  ['more data for its assignor', { userData: new Uint8Array([1, 2, 3]) }],
])('a member that wants %s', (_what, change) => {
  test('raises the group epoch when it subscribes, returns or joins', () => {
    const wanted = { ...before, ...change };
    const log = withMember({ subscription: before, host: 'h9' });
    log.apply(subscribeRecords(log.image, 'g', 'm', wanted));
    expect(log.group.epoch).toBe(2);
    expect(log.member('m')).toMatchObject({ host: 'h9', subscription: wanted, epoch: 5, target: new Set([p0, p1]) });
    expect(subscribeRecords(log.image, 'g', 'm', structuredClone(wanted))).toEqual([]);
    log.join('m', { subscription: before }, { epoch: 5, held: new Set([p0, p1]) });
    expect([log.group.epoch, log.member('m')?.subscription]).toEqual([3, before]);
    log.join('m', { subscription: wanted });
    expect([log.group.epoch, log.member('m')?.subscription]).toEqual([4, wanted]);
  });
});

describe('a released partition', () => {
  test('becomes free unless it is in the member’s target', () => {
    const log = withMember();
    log.give('m', 5, [p0], [p0, p1, p2]);
    log.apply(releaseRecords(log.image, 'g', 'm', new Set([p0, p1])));
    expect(log.member('m')).toMatchObject({ epoch: 5, held: new Map([p0, p2].map((key) => [key, 5])) });
    expect(releaseRecords(log.image, 'g', 'm', new Set([p0, p1]))).toEqual([]);
  });

  test('is refused if the sender is not a member', () => {
    const { image } = withMember();
    expect(refusalOf(() => releaseRecords(image, 'g', 'n', new Set()))).toMatch(/^UNKNOWN_MEMBER_ID: Group g has no member n/);
    expect(refusalOf(() => subscribeRecords(image, 'h', 'm', before))).toMatch(/^UNKNOWN_MEMBER_ID: Group h has no member m/);
  });
});

describe('a leaving member', () => {
  test('is removed and raises the group epoch, and the last one leaves the group empty', () => {
    const log = withMember();
    log.join('n');
    log.leave(50, 'm', 'nobody');
    expect([[...log.group.members.keys()], log.group.epoch, log.group.emptySinceMs]).toEqual([['n'], 3, 0]);
    log.leave(60, 'n');
    expect([log.group.members.size, log.group.epoch, log.group.emptySinceMs]).toEqual([0, 4, 60]);
  });

  test('that is not in the group changes nothing', () => {
    const log = withMember();
    expect(log.leave(50, 'nobody')).toEqual([]);
    expect(removeRecords(log.image, 'other', ['m'], 50)).toEqual([]);
    expect(log.group.emptySinceMs).toBe(0);
  });
});
