/** Tests a group member without any wire protocol, with a coordinator whose log the test controls. */
import { beforeEach, describe, expect, it } from 'vitest';
import { messageOf } from '../../../src/base/errors.ts';
import { GroupMember, type MemberMessage } from '../../../src/broker/operations/groups/group-member.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { details, subscription } from '../../coordinator/group/fixtures.ts';
import { LocalCoordinator } from '../groups/local-coordinator.ts';
import { settled } from '../manual-environment.ts';

const caller = { principal: ANONYMOUS, host: '10.0.0.1', clientId: '', listener: 'external' };

let here: LocalCoordinator;
let told: string[];
let failures: unknown[];
let member: GroupMember;
let said: number;

beforeEach(async () => {
  here = new LocalCoordinator();
  await here.lead();
  told = [];
  failures = [];
  member = connect();
});

function connect(): GroupMember {
  const { coordinators, context } = here;
  said = 0;
  const connected: GroupMember = new GroupMember(
    { coordinators, config: () => context.config.groups, authorizer: context.authorizer, caller, host: '10.0.0.1:4242' },
    {
      acknowledge: () => told.push(`answered ${connected.acknowledgedSequence}`),
      assigned: (assignment) => told.push(`assigned ${assignment?.partitions.size} at ${connected.acknowledgedSequence}`),
      requestAssignment: () => told.push('asked'),
      left: () => told.push('left'),
      failed: (error) => {
        failures.push(error);
        told.push(messageOf(error));
      },
    },
  );
  return connected;
}

const join = { groupId: 'g', member: details('m', ['none']), epoch: 0, held: [] };

async function say(...messages: readonly Omit<MemberMessage, 'sequence'>[]): Promise<void> {
  for (const message of messages) member.receive({ ...message, sequence: ++said });
  await settled();
}
/** Commits all pending entries. */
async function commitAll(): Promise<void> {
  here.log.autoCommit = true;
  here.log.commit();
  await settled();
}

const members = () => [...here.coordinators.of('g').groups].flatMap((group) => [...group.members.values()]);

describe('a member whose join is not committed yet', () => {
  beforeEach(() => {
    here.log.autoCommit = false;
  });

  it('ends up with the last subscription that it sent', async () => {
    await say({ join }, { subscription: subscription(['other']) }, { subscription: subscription(['topic-1']) }, {});
    expect([told, member.isClosed]).toEqual([[], false]);
    await commitAll();
    expect(members().map((each) => each.subscription.topics)).toEqual([['topic-1']]);
    expect([told.filter((each) => each.startsWith('answered')), told.at(-1)]).toEqual([['answered 1', 'answered 4'], 'assigned 2 at 4']);
  });

  it('leaves if it asked to, even if its connection is gone', async () => {
    await say({ join }, { leave: { returning: false } });
    member.disconnected();
    await commitAll();
    expect([members(), told]).toEqual([[], []]);
  });

  it('joins as a disconnected member if its connection is gone', async () => {
    await say({ join });
    member.disconnected();
    await commitAll();
    expect([members().length, here.coordinators.of('g').isConnected('g', 'm'), told]).toEqual([1, false, []]);
  });
});

it.each<[what: string, messages: Omit<MemberMessage, 'sequence'>[], message: string]>([
  ['sends anything before it joins', [{}], 'The first message of a member must be `join`.'],
  ['joins twice', [{ join }, { join }], 'A stream belongs to one member, which can join only once.'],
  ['joins a group without a name', [{ join: { ...join, groupId: '' } }], 'This request needs a group id that is not empty.'],
])('a member that %s gets an error and no further messages', async (_what, messages, message) => {
  await say(...messages);
  await say({}, { join });
  expect([told, member.isClosed]).toEqual([[message], true]);
});

describe('a member that has joined', () => {
  beforeEach(async () => {
    await say({ join });
    told = [];
  });

  it('is answered once it is confirmed that this broker still coordinates', async () => {
    const confirmation = Promise.withResolvers<void>();
    here.log.confirmation = confirmation.promise;
    await say({});
    expect(told).toEqual([]);
    confirmation.resolve();
    await settled();
    expect(told).toEqual(['answered 2']);
  });

  it('is redirected to the new coordinator when this broker stops coordinating', () => {
    here.log.elect(here.log.member(2));
    expect([failures, member.isClosed]).toEqual([
      [expect.objectContaining({ code: 'NOT_COORDINATOR', leader: { brokerId: 2, leaderEpoch: 2 } })],
      true,
    ]);
  });

  it('gets its session timeout, and a heartbeat interval of at most a third of it', async () => {
    expect([member.sessionTimeoutMs, member.heartbeatIntervalMs]).toEqual([10_000, 2_000]);
    await say({ leave: { returning: true } });
    expect([told, members().length]).toEqual([['left'], 1]);
    member = connect();
    await say({ join: { ...join, member: details('m', ['none'], { sessionTimeoutMs: 3_000 }) } });
    expect([member.sessionTimeoutMs, member.heartbeatIntervalMs]).toEqual([3_000, 1_000]);
  });
});
