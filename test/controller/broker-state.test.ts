/** Tests the response to an operator who drains or decommissions a broker. evacuation.test.ts tests what happens afterwards. */
import { describe, expect, test } from 'vitest';
import type { BrokerId } from '../../src/base/ids.ts';
import { brokerStateRecords } from '../../src/controller/broker-state.ts';
import type { BrokerState } from '../../src/metadata/image.ts';
import type { MetadataRecord } from '../../src/metadata/records.ts';
import { brokerRecord, replica, topicRecord } from '../metadata/arbitrary.ts';
import { Quorum, refusalOf } from './quorum.ts';

const id = (brokerId: number) => brokerId as BrokerId;
const down = (...brokers: number[]): MetadataRecord[] => brokers.map((brokerId) => ({ type: 'fenceBroker', brokerId: id(brokerId) }));
const is = (brokerId: number, state: BrokerState): MetadataRecord => ({ type: 'brokerState', brokerId: id(brokerId), state });

/** Returns the response to a request to put broker 1 into the state. */
function said(
  state: BrokerState,
  partitions: readonly (readonly number[])[],
  before: readonly MetadataRecord[] = [],
  force = false,
): string {
  const quorum = new Quorum(partitions);
  quorum.apply(before);
  return refusalOf(() => quorum.apply(brokerStateRecords(quorum.image, { brokerId: id(1), state, force })));
}

const three = [[0, 1, 2]];

describe('a request to drain broker 1', () => {
  const short =
    'INELIGIBLE_REPLICA: Without broker 1, topic-1-0 would have no majority of replicas to elect a leader and accept writes. First';

  test.each<[string, readonly (readonly number[])[], readonly MetadataRecord[], string]>([
    ['two other replicas are live', three, [], 'none'],
    ['it holds no replicas', [[1]], [], 'none'],
    ['it is down and leads nothing', three, down(1, 2), 'none'],
    ['it is being decommissioned and leads nothing', [[0]], [is(1, 'decommissioning')], 'none'],
    ['another broker is down', three, down(3), `${short} start broker 3 (it is down).`],
    ['another broker is draining', three, [is(2, 'draining')], `${short} undrain broker 2.`],
    ['one drains and one is down', three, [is(2, 'draining'), ...down(3)], `${short} undrain broker 2, start broker 3 (it is down).`],
    ['there are only two replicas', [[0, 1]], [], `${short} give the topics at least three replicas.`],
    ['its only peer is down', [[0, 1]], down(2), `${short} start broker 2 (it is down), give the topics at least three replicas.`],
    [
      'both other brokers are being decommissioned',
      three,
      [is(2, 'decommissioning'), is(3, 'decommissioning')],
      `${short} wait until their lost replicas are replaced.`,
    ],
    ['one other broker is being decommissioned', three, [is(2, 'decommissioning')], 'none'],
  ])('when %s', (_where, partitions, before, answer) => {
    expect(said('draining', partitions, before)).toBe(answer);
    expect(said('draining', partitions, before, true)).toBe('none');
  });

  test('is refused until the lost replica of another broker is replaced', () => {
    const quorum = new Quorum();
    quorum.fail(3);
    expect(refusalOf(() => brokerStateRecords(quorum.image, { brokerId: id(1), state: 'draining', force: false }))).toBe(
      `${short} wait until their lost replicas are replaced.`,
    );
  });

  test('names at most five of the partitions that block it', () => {
    const name = (count: number) =>
      said(
        'draining',
        Array.from({ length: count }, () => [0]),
      );
    expect(name(5)).toContain('Without broker 1, topic-1-0, topic-1-1, topic-1-2, topic-1-3, topic-1-4 would have');
    expect(name(7)).toContain('topic-1-4 and 2 more partitions would have');
  });
});

describe('a request to decommission broker 1', () => {
  const few = (others: string, topics: string) =>
    `INELIGIBLE_REPLICA: Only ${others}, too few for ${topics}. Start or undrain others, add a broker, or give the topics fewer replicas.`;

  test.each<[string, readonly (readonly number[])[], readonly MetadataRecord[], string]>([
    ['four other brokers are live', three, [], 'none'],
    ['three other brokers accept replicas', three, down(5), 'none'],
    [
      'two others remain',
      three,
      [...down(5), is(4, 'draining')],
      few('2 other brokers are live and take replicas', 'topic-1 (3 replicas)'),
    ],
    ['one other broker remains', [[0, 1]], down(3, 4, 5), few('1 other broker is live and takes replicas', 'topic-1 (2 replicas)')],
    ['one other broker remains and that is enough', [[0]], down(3, 4, 5), 'none'],
    ['only other brokers have partitions', [[1, 2]], down(3, 4, 5), 'none'],
    [
      'most replicas are down',
      three,
      [brokerRecord(6), ...down(2, 3)],
      'INELIGIBLE_REPLICA: Cannot move topic-1-0: most of the replicas are lost or on brokers that are down. Start those brokers first. If they are lost for good, run flotilla partition recover, with --empty where no replica is left.',
    ],
  ])('when %s', (_where, partitions, before, answer) => {
    expect(said('decommissioning', partitions, before)).toBe(answer);
    expect(said('decommissioning', partitions, before, true)).toBe('none');
  });

  test('names each topic once, with the highest replica count of its partitions', () => {
    const quorum = new Quorum([[0], [0, 1, 2], [0, 1]]);
    for (const [at, partitions] of [[[0, 1, 2]], [[0]]].entries()) quorum.apply([topicRecord(quorum.image, 2 + at, partitions)]);
    quorum.apply(down(3, 4, 5));
    expect(refusalOf(() => brokerStateRecords(quorum.image, { brokerId: id(1), state: 'decommissioning', force: false }))).toContain(
      'too few for topic-1 (3 replicas), topic-2 (3 replicas). Start',
    );
  });

  test('is refused if the broker is a controller, even with force', () => {
    const controllers: MetadataRecord = { type: 'setControllers', replicas: [replica(1, 1), replica(2, 2)] };
    for (const force of [false, true])
      expect(said('decommissioning', three, [controllers], force)).toBe(
        'INVALID_REQUEST: Broker 1 is a controller and cannot leave. First run flotilla controller remove 1, or drain the broker instead.',
      );
    expect(said('draining', three, [controllers])).toBe('none');
    expect(said('decommissioning', three, [{ ...controllers, replicas: [replica(2, 2)] } as MetadataRecord])).toBe('none');
  });
});

test('a request for an unknown broker lists the existing ones, and a request for the current state changes nothing', () => {
  const { image } = new Quorum();
  expect(refusalOf(() => brokerStateRecords(image, { brokerId: id(9), state: 'active', force: true }))).toBe(
    'BROKER_ID_NOT_REGISTERED: Broker 9 does not exist or was removed. The brokers are 1, 2, 3, 4, 5.',
  );
  expect(brokerStateRecords(image, { brokerId: id(1), state: 'active', force: false })).toEqual([]);
});
