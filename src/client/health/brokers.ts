/** Findings about brokers: availability, disks, overload, clocks, balance, releases, controllers and scrubs. */

import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { byMachine, domainsOf, sharedDomainCount } from '../../base/failure-domains.ts';
import { isOrAre, many } from '../../base/format-value.ts';
import { UnreachableBrokerError } from '../cluster/reachability.ts';
import { finding, type HealthFinding, MAX_NAMED, Tally, withSeverity } from './findings.ts';
import type { HealthView } from './view.ts';

/** A disk counts as filling up when its free space is less than this multiple of the watermark, below which the broker rejects records. */
const FILLING_FACTOR = 2;
/** Replicas are uneven if a broker's count differs from the mean by more than this share, and by more than UNEVEN_MIN. */
const UNEVEN_SHARE = 0.2;
const UNEVEN_MIN = 2;
/** Clocks disagree if they differ by more than this, which is longer than a request can take. */
const CLOCKS_AGREE_MS = 60_000;
/**
 * A cluster with a single controller gets a notice if it has at least this many machines. With fewer machines it cannot have three
 * independent controllers, and two are no better than one.
 */
const WORTH_THREE_CONTROLLERS = 3;

export function brokerFindings(view: HealthView): HealthFinding[] {
  return [
    ...unresponsiveFindings(view),
    ...wrongAddressFindings(view),
    ...brokerStateFindings(view),
    ...diskFindings(view),
    ...overloadFindings(view),
    ...clockFindings(view),
    ...balanceFindings(view),
    ...versionFindings(view),
    ...controllerFindings(view),
    ...scrubFindings(view),
  ];
}

function controllerFindings({ reports, report }: HealthView): HealthFinding[] {
  const findings: HealthFinding[] = [];
  const reported = [...reports.values()];
  const controllers = reported.find((report) => report.controllers.length > 0)?.controllers ?? [];
  const { length: count } = controllers;
  if (count > 0 && count % 2 === 0) {
    const message = `${count} controllers tolerate no more failures than ${count - 1} would.`;
    const remedy = 'Use an odd number. Run `flotilla controller add ID` or `flotilla controller remove ID`.';
    findings.push(...finding('controllers-even', { count, named: controllers.map(String) }, message, remedy));
  }
  const { length: brokers } = report.brokers;
  const machines = byMachine(report.brokers);
  const isKnownToBeAlone = reported.some(({ quorumRecoveredOn }) => quorumRecoveredOn !== undefined);
  if (count === 1 && machines.length >= WORTH_THREE_CONTROLLERS && !isKnownToBeAlone) {
    const message = `Broker ${controllers[0]} is the only controller for ${brokers} brokers. Without it the metadata cannot change, and its disk has the only copy.`;
    const others = machines.flatMap((on) => (on.some(({ brokerId }) => brokerId === controllers[0]) ? [] : on.slice(0, 1))).slice(0, 2);
    const remedy = `Add controllers with \`flotilla controller add ${others.map(({ brokerId }) => brokerId).join(' ')}\`.`;
    findings.push(...finding('controllers-few', { count: 1, named: controllers.map(String) }, message, remedy));
  }
  const survivor = reported.find(({ quorumRecoveredOn }) => quorumRecoveredOn !== undefined)?.quorumRecoveredOn;
  if (survivor !== undefined) {
    const message = `The metadata quorum lost its majority and was recovered from broker ${survivor}. Metadata that only the other controllers had is lost.`;
    const remedy = 'Check that topics and settings are correct. Then add controllers with `flotilla controller add ID ID`.';
    findings.push(...finding('quorum-recovered', { count: 1, named: [String(survivor)] }, message, remedy));
  }
  return findings;
}

/** Returns the start of a sentence, such as `Broker 2 is` or `Brokers 2, 3 are`. */
function subject({ count, named }: Tally, singular: string, plural: string): string {
  return count === 1 ? `Broker ${named[0]} ${singular}` : `Brokers ${named.join(', ')}${count > named.length ? ', …' : ''} ${plural}`;
}

function unresponsiveFindings(view: HealthView): HealthFinding[] {
  const down = new Tally();
  const unreachable = new Tally();
  const reasons: string[] = [];
  for (const { brokerId, alive, report: reported } of view.report.brokers) {
    if (!(reported instanceof FlotillaError) || (alive && reported instanceof UnreachableBrokerError)) continue;
    (alive ? unreachable : down).add(() => String(brokerId));
    if (alive) reasons.push(sentenceOf(reported));
  }
  const start = down.count === 1 ? `Start broker ${down.named[0]}.` : 'Start them.';
  const advice =
    unreachable.count === 1
      ? 'Make it reachable from here, or start it if it has stopped.'
      : 'Make them reachable from here, or start them if they have stopped.';
  return [
    ...finding('broker-down', down, subject(down, 'is down.', 'are down.'), `${start}${rebuildAdvice(view, down.count)}`),
    ...finding(
      'broker-unreachable',
      unreachable,
      `${subject(unreachable, 'does', 'do')} not answer: ${reasons[0]}`,
      `The controller still considers ${unreachable.count === 1 ? 'it' : 'them'} alive. ${advice}`,
    ),
  ];
}

/** Reports live brokers whose advertised address cannot be reached. The kind is `broker-unreachable` too, but the advice differs. */
function wrongAddressFindings({ report }: HealthView): HealthFinding[] {
  const tally = new Tally();
  const errors: UnreachableBrokerError[] = [];
  for (const { brokerId, alive, report: reported } of report.brokers) {
    if (!alive || !(reported instanceof UnreachableBrokerError)) continue;
    tally.add(() => String(brokerId));
    errors.push(reported);
  }
  const [first] = errors;
  if (first === undefined) return [];
  const others = tally.named.slice(1).join(', ');
  const message = others === '' ? first.what : `${first.what} The same is true of broker ${others}.`;
  return finding('broker-unreachable', tally, message, first.remedy);
}

/** Returns a sentence on whether other brokers can take over the replicas of those that are down, or '' if there are no such replicas. */
function rebuildAdvice({ report, reports, dataBrokers, mostReplicas, replicas, balancer }: HealthView, down: number): string {
  const affected = report.brokers.some(
    ({ brokerId, report: reported }) => reported instanceof FlotillaError && (replicas.get(brokerId) ?? 0) > 0,
  );
  if (!affected) return '';
  const lacking = mostReplicas - byMachine(dataBrokers.filter(({ brokerId }) => reports.has(brokerId))).length;
  const theirs = down === 1 ? 'its replicas' : 'their replicas';
  if (balancer?.mode === 'off') return ` The balancer is off, so no other broker takes over ${theirs}.`;
  // Say nothing if the repair is already due but blocked. The balancer's finding says what it lacks.
  if (lacking <= 0 && balancer?.blocked.some(({ reason }) => reason === 'lost-replica')) return '';
  if (lacking <= 0) return ` Otherwise other brokers take over ${theirs} after broker.replace.after.ms.`;
  const what = report.brokers.some(({ machine }) => machine !== undefined) ? 'machine' : 'broker';
  const more = lacking === 1 ? `another ${what}` : `${lacking} more ${what}s`;
  return ` The cluster needs ${more} to rebuild ${theirs} elsewhere.`;
}

/** Findings about brokers that respond but are not ready, draining or decommissioning. */
function brokerStateFindings(view: HealthView): HealthFinding[] {
  const notReady = new Tally();
  const reasons: string[] = [];
  const leaving: HealthFinding[] = [];
  for (const [brokerId, { notReady: reason }] of view.reports) {
    const state = view.stateOf(brokerId);
    if (state !== 'active') {
      const left = `It still has ${many(view.leaders.get(brokerId) ?? 0, 'leadership')} and ${many(view.replicas.get(brokerId) ?? 0, 'replica')}.`;
      const undo = `To make it active again, run \`flotilla broker undrain ${brokerId}\`.`;
      const message = `Broker ${brokerId} is ${state}. ${left}`;
      leaving.push(
        ...finding(
          state === 'draining' ? 'broker-draining' : 'broker-decommissioning',
          { count: 1, named: [String(brokerId)] },
          message,
          undo,
        ),
      );
    } else if (reason.length > 0) {
      notReady.add(() => String(brokerId));
      reasons.push(...reason);
    }
  }
  const reported = [...new Set(reasons)]
    .slice(0, 3)
    .map((reason) => reason.replace(/\.$/, ''))
    .join('; ');
  const message = `${subject(notReady, 'is', 'are')} not ready: ${reported}.`;
  const remedy =
    'Give a starting broker time to open its replicas. If it stays unregistered or without leaders, it cannot reach the other brokers: check the network, and look for peer.tls-failed and broker.refused in its log, and for connection.over-limit in theirs.';
  return [...finding('broker-not-ready', notReady, message, remedy), ...leaving];
}

function diskFindings({ reports }: HealthView): HealthFinding[] {
  const full = new Tally();
  const filling = new Tally();
  for (const [brokerId, { disk }] of reports) {
    if (disk === undefined) continue;
    if (disk.room !== 'ample') full.add(() => String(brokerId));
    else if (disk.freeBytes < FILLING_FACTOR * disk.watermarkBytes) filling.add(() => String(brokerId));
  }
  const message = `${subject(full, 'is', 'are')} out of disk space and ${full.count === 1 ? 'rejects' : 'reject'} records.`;
  const remedy = 'Free disk space, shorten retention, or move replicas to other brokers. Writes then resume automatically.';
  const ofFull = finding('disk-full', full, message, remedy);
  return [
    // If every disk is full, no broker can take over the leaderships.
    ...(full.count === reports.size ? withSeverity('unavailable', ofFull) : ofFull),
    ...finding(
      'disk-filling',
      filling,
      `${subject(filling, 'is', 'are')} low on disk space.`,
      'Free disk space before records are rejected.',
    ),
  ];
}

const limitTexts: Readonly<Record<string, { readonly cause: string; readonly remedy: string }>> = {
  loop: { cause: 'the event loop is busy', remedy: 'Let producers send larger batches, or add brokers.' },
  disk: { cause: 'the disk is behind', remedy: 'Use faster disks, compress the records, or add brokers.' },
  replication: {
    cause: 'too many batches wait to be committed',
    remedy: 'Look for a slow follower, disk or network. If the brokers are far apart, raise flotilla.produce.max.batches.in.flight.',
  },
  memory: {
    cause: 'the memory for requests is full',
    remedy: 'Raise flotilla.kafka.memory.bytes, or let producers send smaller requests.',
  },
};

/** Reports brokers that apply backpressure to clients. It is a notice, because such a broker loses nothing and serves all that it can. */
function overloadFindings({ reports }: HealthView): HealthFinding[] {
  const tallies = new Map<string, Tally>();
  for (const [brokerId, { limitedBy }] of reports) {
    if (limitedBy === undefined) continue;
    tallies.getOrInsertComputed(limitedBy, () => new Tally()).add(() => String(brokerId));
  }
  return [...tallies].flatMap(([limit, tally]) => {
    const { cause, remedy } = limitTexts[limit] ?? { cause: `of the limit "${limit}"`, remedy: 'Reduce the load, or add brokers.' };
    const message = `${subject(tally, 'is', 'are')} holding clients back, because ${cause}.`;
    // A newer broker may name a limit that this release lacks. All limits have the same severity.
    return finding('limited-by-loop', tally, message, remedy).map((each) => ({ ...each, kind: `limited-by-${limit}` }));
  });
}

/** Reports brokers with a wrong clock, which is one that most of the other clocks, including this client's, disagree with. */
function clockFindings({ reports }: HealthView): HealthFinding[] {
  const wrong = new Tally();
  const reported = Array.from(reports, ([brokerId, { clockAheadMs }]) => ({ brokerId, clockAheadMs }));
  const clocks = [0, ...reported.map(({ clockAheadMs }) => clockAheadMs)];
  for (const { brokerId, clockAheadMs } of reported) {
    const agree = clocks.filter((other) => Math.abs(other - clockAheadMs) <= CLOCKS_AGREE_MS).length - 1;
    if (agree * 2 < reported.length) wrong.add(() => String(brokerId));
  }
  const message = `${subject(wrong, 'has a clock that disagrees', 'have clocks that disagree')} with the others. Records may be rejected or get wrong timestamps.`;
  return finding('clock-wrong', wrong, message, 'Correct the clock, and keep it synchronized with NTP.');
}

/**
 * Reports brokers with uneven numbers of replicas. Only brokers on equally sized machines in equally sized racks are compared, because a
 * machine holds one replica of a partition however many brokers it runs, and a small rack holds as many as a large one.
 */
function balanceFindings(view: HealthView): HealthFinding[] {
  // Report nothing if the balancer may move every partition. It evens out the counts itself, as far as racks and disks allow.
  const { balancer } = view;
  if (balancer?.protects && balancer.mode === 'full' && balancer.pinnedPartitions === 0) return [];
  const active = view.dataBrokers.filter(({ brokerId }) => view.reports.has(brokerId) && view.stateOf(brokerId) === 'active');
  const all = active.map(domainsOf);
  const idsBySizes = new Map<string, number[]>();
  for (const broker of active) {
    const domains = domainsOf(broker);
    const sizes = `${sharedDomainCount('rack', domains, all)} ${sharedDomainCount('machine', domains, all)}`;
    idsBySizes.getOrInsert(sizes, []).push(broker.brokerId);
  }
  return [...idsBySizes.values()].flatMap((ids) => unevenFindings(view, ids));
}

function unevenFindings(view: HealthView, ids: readonly number[]): HealthFinding[] {
  const counts = ids.map((brokerId) => view.replicas.get(brokerId) ?? 0);
  const mean = counts.reduce((sum, count) => sum + count, 0) / Math.max(1, counts.length);
  const uneven = new Tally();
  ids.forEach((brokerId, at) => {
    const held = counts[at] ?? 0;
    if (Math.abs(held - mean) > Math.max(UNEVEN_MIN, mean * UNEVEN_SHARE)) uneven.add(() => `broker ${brokerId} (${held})`);
  });
  const message = `Replicas are spread unevenly. An even spread would be ${mean.toFixed(0)} per broker.`;
  return finding('replicas-uneven', uneven, message, 'Run `flotilla cluster balance --dry-run` to see which replicas would move.');
}

function versionFindings(view: HealthView): HealthFinding[] {
  const reports = [...view.reports];
  const findings: HealthFinding[] = [];
  const releases = new Set(reports.map(([, { release }]) => release));
  if (releases.size > 1) {
    const named = reports.map(([brokerId, { release }]) => `broker ${brokerId}: ${release}`);
    const message = `The brokers run ${releases.size} different releases.`;
    const affected = { count: releases.size, named: named.slice(0, MAX_NAMED) };
    findings.push(...finding('releases-differ', affected, message, 'Upgrade the brokers that run an older release.'));
  }
  const { featureLevel } = view;
  const least = Math.min(...reports.map(([, { features }]) => features.max));
  if (featureLevel !== undefined && least > featureLevel && reports.length === view.report.brokers.length) {
    const message = `The cluster is at feature level ${featureLevel}, but all brokers support level ${least}.`;
    const remedy = 'Run `flotilla feature upgrade` to finalize it. After that you cannot go back to the older release.';
    findings.push(...finding('feature-level', { count: 1, named: [] }, message, remedy));
  }
  return findings;
}

function scrubFindings({ reports }: HealthView): HealthFinding[] {
  const running = new Tally();
  for (const [brokerId, { scrub }] of reports) {
    if (scrub?.running) running.add(() => `broker ${brokerId}: ${scrub.segmentsDone} of ${scrub.segments} segments`);
  }
  const message = `${many(running.count, 'broker')} ${isOrAre(running.count)} scanning for corrupt data.`;
  return finding('scrubbing', running, message, 'No action is needed. Run `flotilla log scrub` to see the results.');
}
