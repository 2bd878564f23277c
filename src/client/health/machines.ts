/** Findings about machines: Raft groups that would lose their majority with one machine, although a better placement exists. */
import { compareBySharedDomains, type Domains, domainsOf, sharedDomainCount } from '../../base/failure-domains.ts';
import { many } from '../../base/format-value.ts';
import { type Finding, finding, Tally } from './findings.ts';
import type { BrokerAnswer } from './reports.ts';
import type { HealthView } from './view.ts';

interface Broker extends Domains {
  readonly brokerId: number;
  readonly name: string | undefined;
  /** True if the broker is live and active, so that it can take replicas. */
  readonly takes: boolean;
}

/** A broker on a machine that has too many of a group's replicas, and a better broker for its replica. */
interface Crowding {
  readonly from: Broker;
  readonly to: Broker;
}

export function machineFindings(view: HealthView): Finding[] {
  const { brokers: all } = view.report;
  if (all.every(({ machine }) => machine === undefined)) return [];
  const placed = (broker: BrokerAnswer): Broker => {
    const { brokerId, machine: name, alive } = broker;
    return { ...domainsOf(broker), brokerId, name, takes: alive && view.stateOf(brokerId) === 'active' };
  };
  return [...partitionFindings(view, view.dataBrokers.map(placed)), ...quorumFindings(view, all.map(placed))];
}

function partitionFindings({ report }: HealthView, brokers: readonly Broker[]): Finding[] {
  const tally = new Tally();
  for (const { name, partitions } of report.topics) {
    for (const { partition, replicas } of partitions) {
      const crowding = crowdingOf(replicas, brokers);
      if (crowding !== undefined) tally.add(() => `${name}/${partition} (machine ${crowding.from.name})`);
    }
  }
  const message = `${many(tally.count, 'partition')} would lose the majority if one machine failed, because it holds several of the replicas.`;
  return finding('replicas-on-one-machine', 'degraded', tally, message, 'Run `flotilla cluster balance` to move them to other machines.');
}

function quorumFindings({ metadata }: HealthView, brokers: readonly Broker[]): Finding[] {
  const before = metadata?.replicas ?? [];
  const first = crowdingOf(before, brokers);
  if (first === undefined) return [];
  let after = before;
  // Each move makes the machines more even, so the loop terminates.
  for (let next: Crowding | undefined = first; next !== undefined; next = crowdingOf(after, brokers)) {
    const { from, to } = next;
    after = after.map((brokerId) => (brokerId === from.brokerId ? to.brokerId : brokerId));
  }
  const added = after.filter((brokerId) => !before.includes(brokerId)).join(' ');
  const removed = before.filter((brokerId) => !after.includes(brokerId)).join(' ');
  const named = brokers.filter(({ brokerId, machine }) => machine === first.from.machine && before.includes(brokerId));
  return [
    {
      kind: 'controllers-on-one-machine',
      severity: 'degraded',
      message: `The metadata quorum would lose its majority without machine ${first.from.name}, which has ${named.length} of ${before.length} controllers.`,
      remedy: `Run \`flotilla controller add ${added} --wait\`, then \`flotilla controller remove ${removed}\`.`,
      count: named.length,
      named: named.map(({ brokerId }) => String(brokerId)),
    },
  ];
}

/** Returns undefined if the group tolerates the loss of any one machine, or if no broker is a better place for one of its replicas. */
function crowdingOf(replicas: readonly number[], brokers: readonly Broker[]): Crowding | undefined {
  const held = brokers.filter(({ brokerId }) => replicas.includes(brokerId));
  const from = held.findLast((broker) => sharedDomainCount('machine', broker, held) >= Math.max(2, replicas.length / 2));
  if (from === undefined) return undefined;
  const others = held.filter((broker) => broker !== from);
  const [to] = brokers.filter((broker) => broker.takes && !held.includes(broker)).sort((a, b) => compareBySharedDomains(a, b, others));
  return to !== undefined && sharedDomainCount('machine', to, others) < sharedDomainCount('machine', from, others)
    ? { from, to }
    : undefined;
}
