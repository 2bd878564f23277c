/** Findings about topics whose number of replicas gives less protection than it suggests. */
import { byMachine } from '../../base/failure-domains.ts';
import { many } from '../../base/format-value.ts';
import { finding, type HealthFinding, Tally } from './findings.ts';
import type { HealthView } from './view.ts';

export function replicaCountFindings({ report, reports, dataBrokers, unwritable }: HealthView): HealthFinding[] {
  const targets = new Map(report.moves.map(({ topic, partition, target }) => [`${topic}/${partition}`, target.length]));
  const minInsyncOf = new Map([...reports.values()].flatMap(({ minInsyncReplicas }) => [...minInsyncReplicas]));
  const pairs = new Tally();
  const short = new Tally();
  for (const { topicId, name, partitions } of report.topics) {
    const counts = new Set(partitions.map(({ partition, replicas }) => targets.get(`${name}/${partition}`) ?? replicas.length));
    const least = Math.min(...counts);
    const minInsync = minInsyncOf.get(topicId) ?? 1;
    if (counts.has(2)) pairs.add(() => name);
    if (least < minInsync && !unwritable.has(name)) short.add(() => `${name} (${many(least, 'replica')} of ${minInsync})`);
  }
  const have = (count: number) => `${many(count, 'topic')} ${count === 1 ? 'has' : 'have'}`;
  const machine = byMachine(dataBrokers).length < 3 ? 'Add a third machine, and run' : 'Run';
  return [
    ...finding(
      'two-replicas',
      pairs,
      `${have(pairs.count)} two replicas. Unlike in Kafka, such a partition stops when either of its brokers does, because it needs a majority.`,
      `${machine} \`flotilla topic alter TOPIC --replicas 3\`.`,
    ),
    ...finding(
      'fewer-replicas-than-min-insync',
      short,
      `${have(short.count)} fewer replicas than min.insync.replicas, so records are acknowledged with fewer copies than it asks for.`,
      'Add replicas with `flotilla topic alter TOPIC --replicas N`, or lower min.insync.replicas for the topic.',
    ),
  ];
}
