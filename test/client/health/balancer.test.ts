import { expect, test } from 'vitest';
import { assessHealth } from '../../../src/client/health/health.ts';
import { cluster, topicOf } from './fixtures.ts';

function findingsWith(report) {
  const balancer = { mode: 'full', isDefaultMode: true, state: 'balanced', blocked: [], pinnedPartitions: 0, brokers: [], ...report };
  return assessHealth(cluster({ report: () => ({ balancer }) })).findings;
}

test.each([
  ['lost-replica', 'no-space', 'repair-blocked', 'degraded', '40.0 GB more in rack b'],
  ['lost-replica', 'balancer-off', 'repair-blocked', 'degraded', 'the balancer is off'],
  ['lost-replica', 'replica-limit', 'repair-blocked', 'degraded', 'flotilla.broker.replicas.max'],
  ['lost-replica', 'no-machine', 'repair-blocked', 'notice', 'every available machine'],
  ['decommission', 'broker-unavailable', 'decommission-blocked', 'notice', 'without broker 2'],
  ['spread', 'no-space', 'spread-blocked', 'notice', 'cannot be spread'],
  ['full-disk', 'no-space', 'disk-relief-blocked', 'notice', 'The disk of broker 2 is filling up'],
])('a move for %s that is blocked by %s is reported as %s', (reason, cause, kind, severity, words) => {
  const blocked = [{ reason, cause, count: 1, partitions: ['orders/0'], brokers: [2], needs: [{ rack: 'b', brokers: [2], bytes: 40e9 }] }];
  expect(findingsWith({ state: 'blocked', blocked })).toMatchObject([{ kind, severity, message: expect.stringContaining(words) }]);
});

test('a broker that is alone in its rack may hold more replicas than those that share one', () => {
  const kindsWith = (replicas: number[][]) => {
    const report = cluster({ brokers: 5, topics: [topicOf('orders', replicas)] });
    const brokers = report.brokers.map((broker, at) => ({ ...broker, rack: 'abccc'[at] }));
    return assessHealth({ ...report, brokers }).findings.map(({ kind }) => kind);
  };
  expect(kindsWith(Array.from({ length: 30 }, (_, at) => [1, 2, 3 + (at % 3)]))).toEqual([]);
  expect(kindsWith(Array(30).fill([1, 2, 3]))).toEqual(['replicas-uneven']);
});
