/** Tests health with more troubled replicas than a broker lists, from the broker's response to the findings. */
import { create } from '@bufbuild/protobuf';
import { expect, it } from 'vitest';
import type { TopicId } from '../../../src/base/ids.ts';
import type { ProblemKind, ReplicaHealth } from '../../../src/broker/operations/health/replica-health.ts';
import { addProblems } from '../../../src/broker/rpc/health.ts';
import { assessHealth } from '../../../src/client/health/health.ts';
import type { BrokerReport } from '../../../src/client/health/reports.ts';
import { Admin } from '../../../src/gen/flotilla/v1/admin_pb.ts';
import { HealthResponseSchema } from '../../../src/gen/flotilla/v1/health_pb.ts';
import { ScriptedBrokers } from '../scripted-brokers.ts';
import { cluster } from './fixtures.ts';

const troubled = (kind: ProblemKind, length: number): ReplicaHealth[] =>
  Array.from({ length }, (_, partition) => ({ topicId: 't' as TopicId, partition, problem: { kind, detail: 'why' }, status: undefined }));
const findingsOf = (report: Partial<BrokerReport>) => assessHealth(cluster({ report: (id) => (id === 1 ? report : {}) })).findings;

it('every troubled replica is counted, and a rare problem is named behind thousands of others', async () => {
  const answer = create(HealthResponseSchema, { brokerId: 1 });
  addProblems(answer, [...troubled('opening', 2_500), ...troubled('failed', 1)], { topics: new Map() });
  expect(answer.troubles).toHaveLength(1_001);
  const brokers = new ScriptedBrokers(1);
  brokers.answer(Admin.method.health, answer);
  const reports = await brokers.settle((await brokers.client()).admin.brokerReports());
  const { troubles, troubleCount, unlistedTroubles } = reports.map(({ report }) => report)[0] as BrokerReport;
  expect(findingsOf({ troubles, troubleCount, unlistedTroubles })).toMatchObject([
    { kind: 'replica-opening', count: 2_500, message: '2500 replicas are not open yet.' },
    { kind: 'replica-failed', count: 1, named: ['t/0 on broker 1: why'] },
  ]);
});
