/** Findings about Raft groups that would lose their majority with one machine or one rack, although a better placement exists. */
import { compareBySharedDomains, domainsOf, type FailureDomains, mayHold, sharedDomainCount } from '../../base/failure-domains.ts';
import { many } from '../../base/format-value.ts';
import { finding, type HealthFinding, Tally } from './findings.ts';
import type { BrokerReportResult } from './reports.ts';
import type { HealthView } from './view.ts';

/** A kind of failure domain: 'machine' or 'rack'. */
type DomainLevel = keyof FailureDomains;

/** A broker, with the rack and the machine that it shares failures with. */
interface Broker extends FailureDomains {
  readonly brokerId: number;
  /** The broker's `broker.rack` and `broker.machine`, if they are set. */
  readonly names: Readonly<Record<DomainLevel, string | undefined>>;
  /** True if the broker is live and active, so that it can take replicas. */
  readonly takes: boolean;
}

/** A broker whose machine or rack has too many of a group's replicas, and a better broker for its replica. */
interface Crowding {
  readonly from: Broker;
  readonly to: Broker;
}

const kinds = {
  machine: { replicas: 'replicas-on-one-machine', controllers: 'controllers-on-one-machine' },
  rack: { replicas: 'replicas-in-one-rack', controllers: 'controllers-in-one-rack' },
} as const;

export function spreadFindings(view: HealthView): HealthFinding[] {
  const { brokers: all } = view.report;
  const located = (broker: BrokerReportResult): Broker => {
    const { brokerId, rack, machine, alive } = broker;
    return { ...domainsOf(broker), brokerId, names: { rack, machine }, takes: alive && view.stateOf(brokerId) === 'active' };
  };
  return (['machine', 'rack'] as const).flatMap((level) => {
    if (all.every((broker) => broker[level] === undefined)) return [];
    const dataBrokers = new Locations(level, view.dataBrokers.map(located));
    return [...partitionFindings(view, dataBrokers), ...quorumFindings(view, new Locations(level, all.map(located)))];
  });
}

function partitionFindings({ report, balancer }: HealthView, locations: Locations): HealthFinding[] {
  const { level } = locations;
  const tally = new Tally();
  let hasPinned = false;
  for (const { name, partitions } of report.topics) {
    for (const { partition, replicas, pinned } of partitions) {
      const crowding = locations.crowdingOf(replicas);
      if (crowding === undefined) continue;
      hasPinned ||= pinned === true;
      tally.add(() => `${name}/${partition} (${level} ${crowding.from.names[level]})`);
    }
  }
  const message = `${many(tally.count, 'partition')} would lose the majority if one ${level} failed, because it holds several of the replicas.`;
  const isAutomatic = balancer?.protects === true && !hasPinned;
  const remedy = isAutomatic
    ? `The balancer moves them to other ${level}s. Run \`flotilla balancer status\` to see its progress.`
    : `Run \`flotilla cluster balance\` to move them to other ${level}s.`;
  return finding(kinds[level].replicas, tally, message, remedy);
}

function quorumFindings({ metadata }: HealthView, locations: Locations): HealthFinding[] {
  const { level } = locations;
  const before = metadata?.replicas ?? [];
  const first = locations.crowdingOf(before);
  if (first === undefined) return [];
  let after = before;
  // Simulate moves until no machine or rack is crowded. Each move makes them more even, so the loop terminates.
  for (let next: Crowding | undefined = first; next !== undefined; next = locations.crowdingOf(after)) {
    const { from, to } = next;
    after = after.map((brokerId) => (brokerId === from.brokerId ? to.brokerId : brokerId));
  }
  const added = after.filter((brokerId) => !before.includes(brokerId)).join(' ');
  const removed = before.filter((brokerId) => !after.includes(brokerId)).join(' ');
  const named = locations.brokersOf(before).filter((broker) => broker[level] === first.from[level]);
  const message = `The metadata quorum would lose its majority without ${level} ${first.from.names[level]}, which has ${named.length} of ${before.length} controllers.`;
  const remedy = `Run \`flotilla controller add ${added} --wait\`, then \`flotilla controller remove ${removed}\`.`;
  return finding(kinds[level].controllers, { count: named.length, named: named.map(({ brokerId }) => String(brokerId)) }, message, remedy);
}

/** Some brokers, grouped by their machine or by their rack. */
class Locations {
  readonly level: DomainLevel;
  readonly #byId = new Map<number, Broker>();
  /** The brokers that can take replicas, by their machine or rack. */
  readonly #takers = new Map<string, Broker[]>();

  constructor(level: DomainLevel, brokers: readonly Broker[]) {
    this.level = level;
    for (const broker of brokers) {
      this.#byId.set(broker.brokerId, broker);
      if (broker.takes) this.#takers.getOrInsert(broker[level], []).push(broker);
    }
  }

  /** Returns the known brokers among the ids, sorted by id. */
  brokersOf(brokerIds: readonly number[]): Broker[] {
    return brokerIds.flatMap((brokerId) => this.#byId.get(brokerId) ?? []).sort((a, b) => a.brokerId - b.brokerId);
  }

  /**
   * Checks whether one machine or rack has so many of these replicas that its loss would cost the majority. If so, returns a broker to move
   * a replica from and a better one to move it to. Returns undefined if there is no such risk, or if no move helps.
   */
  crowdingOf(replicas: readonly number[]): Crowding | undefined {
    const { level } = this;
    const held = this.brokersOf(replicas);
    const isCrowded = (broker: Broker) => sharedDomainCount(level, broker, held) >= Math.max(2, replicas.length / 2);
    const from = held.findLast((broker) => broker.names[level] !== undefined && isCrowded(broker));
    if (from === undefined) return undefined;
    const others = held.filter((broker) => broker !== from);
    let to: Broker | undefined;
    for (const brokers of this.#takers.values()) {
      const candidate = brokers.find((broker) => !held.includes(broker) && mayHold(broker, others, from));
      if (candidate === undefined || sharedDomainCount(level, candidate, others) >= sharedDomainCount(level, from, others)) continue;
      if (to === undefined || compareBySharedDomains(candidate, to, others) < 0) to = candidate;
    }
    return to && { from, to };
  }
}
