import { beforeEach, describe, expect, test } from 'vitest';
import { concat } from '../../../src/base/bytes.ts';
import { silentLogger } from '../../../src/base/environment.ts';
import type { BrokerId, ReplicaId } from '../../../src/base/ids.ts';
import type { Entry } from '../../../src/entry/entry.ts';
import { decodeRepairMessage, type EntriesResponse, encodeRepairMessage, type RepairMessage } from '../../../src/raft/repair/codec.ts';
import { RepairExchange } from '../../../src/raft/repair/exchange.ts';
import type { RaftReplica } from '../../../src/raft/replica/replica.ts';
import { outcome } from '../../rsm/fakes.ts';
import { chainOf } from '../../storage/fixture.ts';
import { groupKey } from './cluster.ts';
import { VirtualEnvironment } from './virtual-environment.ts';

const ENTRIES = chainOf(5);
const own = 11 as ReplicaId;
const peer = 21 as ReplicaId;
const other = 31 as ReplicaId;
const member = { replicaId: peer, brokerId: 2 as BrokerId };

let environment: VirtualEnvironment;
let exchange: RepairExchange;
let sent: RepairMessage[];
let takes: boolean;
let read: () => Promise<readonly Entry[]>;
let replica: { closed: boolean };

beforeEach(() => {
  environment = new VirtualEnvironment();
  sent = [];
  takes = true;
  read = async () => ENTRIES;
  const log = { firstReplicableIndex: 2, readEntries: async (first: number) => (await read()).filter(({ index }) => index >= first) };
  const brokerOf = (id: ReplicaId) => Math.floor(id / 10);
  replica = { group: groupKey(0), replicaId: own, closed: false, log, brokerOf } as { closed: boolean };
  exchange = new RepairExchange({
    environment,
    transport: {
      send: (_to, _lane, frame) => {
        sent.push(decodeRepairMessage(concat(frame)));
        return takes;
      },
    },
    log: silentLogger,
    replica: () => replica as RaftReplica,
  });
});

const ask = () => outcome(exchange.request(replica as RaftReplica, member, 2, 4));
function answer(to: RepairMessage, change: Partial<EntriesResponse> = {}): void {
  const given: EntriesResponse = {
    ...to,
    type: 'give',
    from: peer,
    to: own,
    first: 2,
    entries: ENTRIES.slice(1, 4),
    without: undefined,
    ...change,
  };
  exchange.frame(Math.floor(given.from / 10) as BrokerId, concat(encodeRepairMessage(given)));
}

describe('a replica that requests entries', () => {
  test('gets them or times out after three seconds, and does not take a late response for that of the next request', async () => {
    const first = ask();
    await environment.run(2_999);
    expect(first).toEqual({});
    await environment.run(1);
    expect(first.value).toBe('resolved');
    const second = ask();
    answer(sent[0]!);
    // A response from a broker that was not asked.
    answer(sent[1]!, { from: other });
    await environment.run(1);
    expect(second).toEqual({});
    answer(sent[1]!);
    await environment.run(0);
    expect((second.value as EntriesResponse).entries.map(({ index }) => index)).toEqual([2, 3, 4]);
    expect(environment.timers).toBe(0);
  });

  test('does not wait if the peer is unreachable or the exchange is stopped', async () => {
    takes = false;
    const unreachable = ask();
    await environment.run(0);
    takes = true;
    const under = ask();
    exchange.stop();
    const late = ask();
    await environment.run(0);
    expect([unreachable.value, under.value, late.value]).toEqual(['resolved', 'resolved', 'resolved']);
    expect([sent.length, environment.timers]).toEqual([2, 0]);
  });
});

describe('a replica that is asked for entries', () => {
  const want = (first: number, last: number) =>
    exchange.frame(
      2 as BrokerId,
      concat(encodeRepairMessage({ type: 'want', group: groupKey(0), from: peer, to: own, id: 7, first, last })),
    );

  test('returns those that it can read, and reports whether the others are gone or temporarily unavailable', async () => {
    want(2, 3);
    want(1, 3);
    await environment.run(0);
    read = () => Promise.reject(new Error('EIO'));
    want(2, 3);
    await environment.run(0);
    const given = sent.map((message) =>
      message.type === 'give' ? [message.id, message.entries.map(({ index }) => index), message.without] : [],
    );
    expect(given).toEqual([
      [7, [], 'gone'],
      [7, [2, 3], undefined],
      [7, [], 'notNow'],
    ]);
  });

  test('does not say that entries are gone while it is on probation', async () => {
    Object.assign(replica, { onProbation: true });
    want(1, 3);
    await environment.run(0);
    expect(sent).toMatchObject([{ type: 'give', entries: [], without: 'notNow' }]);
  });

  test('does not respond if it was closed meanwhile', async () => {
    want(2, 3);
    replica.closed = true;
    await environment.run(0);
    expect(sent).toEqual([]);
  });
});
