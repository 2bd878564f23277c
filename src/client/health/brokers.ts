/** Findings about brokers: who is down, what is short, what differs, what is under way. */

import { FlotillaError } from '../../base/errors.ts';
import { byMachine } from '../../base/failure-domains.ts';
import { UnreachableBrokerError } from '../cluster/reach.ts';
import { finding, type HealthFinding, isOrAre, many, Tally } from './findings.ts';
import type { BrokerReport } from './reports.ts';
import type { HealthView } from './view.ts';

/** So many times the watermark is not much room any more. */
const FILLING_FACTOR = 2;
/** Replicas are uneven where brokers hold that much more, or less, than the mean. */
const UNEVEN_SHARE = 0.2;
const UNEVEN_LEAST = 2;
/** Clocks that are further apart than that disagree: more than asking can take. */
const CLOCKS_AGREE_MS = 60_000;
/** Fewer machines can't have three controllers, and two are no better than one. */
const WORTH_THREE_CONTROLLERS = 3;

export function brokerFindings(view: HealthView): HealthFinding[] {
  return [
    ...silentFindings(view),
    ...wrongAddressFindings(view),
    ...standingFindings(view),
    ...diskFindings(view),
    ...clockFindings(view),
    ...balanceFindings(view),
    ...versionFindings(view),
    ...controllerFindings(view),
    ...scrubFindings(view),
  ];
}

function controllerFindings({ reports, report }: HealthView): HealthFinding[] {
  const findings: HealthFinding[] = [];
  const told = [...reports.values()];
  const controllers = told.find((report) => report.controllers.length > 0)?.controllers ?? [];
  const { length: count } = controllers;
  if (count > 0 && count % 2 === 0) {
    const message = `${count} controllers bear no more losses than ${count - 1} would`;
    const mend = '`flotilla controller add ID` or `flotilla controller remove ID`';
    findings.push({ kind: 'controllers-even', severity: 'notice', message, mend, count, named: controllers.map(String) });
  }
  const { length: brokers } = report.brokers;
  const machines = byMachine(report.brokers);
  const isKnownToBeAlone = told.some(({ quorumRecoveredOn }) => quorumRecoveredOn !== undefined);
  if (count === 1 && machines.length >= WORTH_THREE_CONTROLLERS && !isKnownToBeAlone) {
    const message = `broker ${controllers[0]} alone keeps the metadata of ${brokers} brokers: without it nothing can be decided, and its disk has the only copy`;
    const others = machines.flatMap((on) => (on.some(({ brokerId }) => brokerId === controllers[0]) ? [] : on.slice(0, 1))).slice(0, 2);
    const mend = `\`flotilla controller add ${others.map(({ brokerId }) => brokerId).join(' ')}\` gives it company`;
    findings.push({ kind: 'controllers-few', severity: 'notice', message, mend, count: 1, named: controllers.map(String) });
  }
  const survivor = told.find(({ quorumRecoveredOn }) => quorumRecoveredOn !== undefined)?.quorumRecoveredOn;
  if (survivor !== undefined) {
    const message = `the metadata quorum had lost its majority and went on from broker ${survivor} alone: what only the others knew is lost`;
    const mend = 'look whether topics and settings are as they should be; then give it company: `flotilla controller add ID ID`';
    findings.push({ kind: 'quorum-recovered', severity: 'notice', message, mend, count: 1, named: [String(survivor)] });
  }
  return findings;
}

/** `broker 2 is`, `brokers 2, 3 are`. */
function subject({ count, named }: Tally, singular: string, plural: string): string {
  return count === 1 ? `broker ${named[0]} ${singular}` : `brokers ${named.join(', ')}${count > named.length ? ', …' : ''} ${plural}`;
}

function silentFindings(view: HealthView): HealthFinding[] {
  const down = new Tally();
  const unreachable = new Tally();
  const reasons: string[] = [];
  for (const { brokerId, alive, told } of view.report.brokers) {
    if (!(told instanceof FlotillaError) || (alive && told instanceof UnreachableBrokerError)) continue;
    (alive ? unreachable : down).add(() => String(brokerId));
    if (alive) reasons.push(told.message);
  }
  const start = down.count === 1 ? `start broker ${down.named[0]}` : 'start them';
  const doubt = 'the controller hears it, or nobody has noticed its end yet';
  return [
    ...finding('broker-down', 'degraded', down, subject(down, 'is down', 'are down'), `${start}${rebuilding(view, down.count)}`),
    ...finding(
      'broker-unreachable',
      'degraded',
      unreachable,
      `${subject(unreachable, 'does', 'do')} not answer: ${reasons[0]}`,
      `${unreachable.count === 1 ? doubt : 'the controller hears them, or nobody has noticed their end yet'}: make them reachable from here, or start them`,
    ),
  ];
}

/** Same kind as for other brokers that run and do not answer; the advice is different. */
function wrongAddressFindings({ report }: HealthView): HealthFinding[] {
  const tally = new Tally();
  const errors: UnreachableBrokerError[] = [];
  for (const { brokerId, alive, told } of report.brokers) {
    if (!alive || !(told instanceof UnreachableBrokerError)) continue;
    tally.add(() => String(brokerId));
    errors.push(told);
  }
  const [first] = errors;
  if (first === undefined) return [];
  const others = tally.named.slice(1).join(', ');
  const message = others === '' ? first.what : `${first.what}; the same is true of broker ${others}`;
  return finding('broker-unreachable', 'degraded', tally, message, first.mend);
}

/** Whether others could hold what is on the brokers that are down. */
function rebuilding({ report, reports, mostReplicas, replicas }: HealthView, down: number): string {
  const affected = report.brokers.some(({ brokerId, told }) => told instanceof FlotillaError && (replicas.get(brokerId) ?? 0) > 0);
  if (!affected) return '';
  const lacking = mostReplicas - byMachine(report.brokers.filter(({ brokerId }) => reports.has(brokerId))).length;
  const theirs = down === 1 ? 'its replicas' : 'their replicas';
  if (lacking <= 0) return `, or others take ${theirs} over after broker.replace.after.ms`;
  const what = report.brokers.some(({ machine }) => machine !== undefined) ? 'machine' : 'broker';
  const more = lacking === 1 ? `another ${what}` : `${lacking} more ${what}s`;
  return `; with ${more} in the cluster, ${theirs} would be rebuilt there`;
}

/** Brokers that answer, and do not do their share. */
function standingFindings(view: HealthView): HealthFinding[] {
  const notReady = new Tally();
  const reasons: string[] = [];
  const leaving: HealthFinding[] = [];
  for (const [brokerId, { notReady: why }] of view.reports) {
    const state = view.stateOf(brokerId);
    if (state !== 'active') {
      const left = `${many(view.leaders.get(brokerId) ?? 0, 'leadership')} and ${many(view.replicas.get(brokerId) ?? 0, 'replica')} are left on it`;
      const undo = `\`flotilla broker undrain ${brokerId}\` takes it back`;
      const message = `broker ${brokerId} is ${state}: ${left}`;
      leaving.push({ kind: `broker-${state}`, severity: 'notice', message, mend: undo, count: 1, named: [String(brokerId)] });
    } else if (why.length > 0) {
      notReady.add(() => String(brokerId));
      reasons.push(...why);
    }
  }
  const told = [...new Set(reasons)].slice(0, 3).join('; ');
  const message = `${subject(notReady, 'is', 'are')} not ready: ${told}`;
  return [...finding('broker-not-ready', 'degraded', notReady, message, 'a broker that starts becomes ready by itself'), ...leaving];
}

function diskFindings({ reports }: HealthView): HealthFinding[] {
  const full = new Tally();
  const filling = new Tally();
  for (const [brokerId, { disk }] of reports) {
    if (disk === undefined) continue;
    if (disk.room !== 'ample') full.add(() => String(brokerId));
    else if (disk.freeBytes < FILLING_FACTOR * disk.watermarkBytes) filling.add(() => String(brokerId));
  }
  // With room nowhere, leaderships have nowhere to go.
  const severity = full.count === reports.size ? 'unavailable' : 'degraded';
  const mend = 'make room on the disk, shorten retention, or move replicas away; service comes back by itself';
  return [
    ...finding(
      'disk-full',
      severity,
      full,
      `${subject(full, 'has', 'have')} no room on disk and ${full.count === 1 ? 'takes' : 'take'} no records`,
      mend,
    ),
    ...finding(
      'disk-filling',
      'notice',
      filling,
      `${subject(filling, 'has', 'have')} little room left on disk`,
      'make room before records are refused',
    ),
  ];
}

/** Wrong is a clock with which most others disagree, ours among them. */
function clockFindings({ reports }: HealthView): HealthFinding[] {
  const wrong = new Tally();
  const told = [...reports].flatMap(([brokerId, { clockAheadMs }]) => (clockAheadMs === undefined ? [] : [{ brokerId, clockAheadMs }]));
  const clocks = [0, ...told.map(({ clockAheadMs }) => clockAheadMs)];
  for (const { brokerId, clockAheadMs } of told) {
    const agree = clocks.filter((other) => Math.abs(other - clockAheadMs) <= CLOCKS_AGREE_MS).length - 1;
    if (agree * 2 < told.length) wrong.add(() => String(brokerId));
  }
  const message = `${subject(wrong, 'has a clock', 'have clocks')} that others disagree with: records may be refused or get wrong timestamps`;
  return finding('clock-wrong', 'degraded', wrong, message, 'set the clock right, and keep it so with NTP');
}

/** A machine holds one replica of a partition however many brokers it has, so only brokers on machines of one size are compared. */
function balanceFindings(view: HealthView): HealthFinding[] {
  const machines = byMachine(
    view.report.brokers.filter(({ brokerId }) => view.reports.has(brokerId) && view.stateOf(brokerId) === 'active'),
  );
  const sizes = new Set(machines.map(({ length }) => length));
  const idsOf = (size: number) => machines.flatMap((on) => (on.length === size ? on.map(({ brokerId }) => brokerId) : []));
  return [...sizes].flatMap((size) => unevenFindings(view, idsOf(size)));
}

function unevenFindings(view: HealthView, ids: readonly number[]): HealthFinding[] {
  const counts = ids.map((brokerId) => view.replicas.get(brokerId) ?? 0);
  const mean = counts.reduce((sum, count) => sum + count, 0) / Math.max(1, counts.length);
  const uneven = new Tally();
  ids.forEach((brokerId, at) => {
    const held = counts[at] ?? 0;
    if (Math.abs(held - mean) > Math.max(UNEVEN_LEAST, mean * UNEVEN_SHARE)) uneven.add(() => `broker ${brokerId} (${held})`);
  });
  const message = `replicas are spread unevenly: ${mean.toFixed(0)} a broker would be even`;
  return finding('replicas-uneven', 'notice', uneven, message, '`flotilla cluster balance --dry-run` shows what would be moved');
}

function versionFindings(view: HealthView): HealthFinding[] {
  const reports = [...view.reports];
  const findings: HealthFinding[] = [];
  const releases = new Set(reports.map(([, { release }]) => release));
  if (releases.size > 1) {
    const named = reports.map(([brokerId, { release = 'an older one' }]) => `broker ${brokerId}: ${release}`);
    const message = `brokers run ${releases.size} releases`;
    findings.push({
      kind: 'releases-differ',
      severity: 'notice',
      message,
      mend: 'upgrade the others',
      count: releases.size,
      named: named.slice(0, 10),
    });
  }
  const { featureLevel } = view;
  const least = leastMaximum(reports.map(([, report]) => report));
  if (featureLevel !== undefined && least !== undefined && least > featureLevel && reports.length === view.report.brokers.length) {
    const message = `the cluster is at feature level ${featureLevel}, and all brokers read ${least}`;
    const mend = '`flotilla feature upgrade` finalizes it; then there is no way back to the older release';
    findings.push({ kind: 'feature-level', severity: 'notice', message, mend, count: 1, named: [] });
  }
  return findings;
}

/** The highest level that all read; undefined: one does not say. */
function leastMaximum(reports: readonly BrokerReport[]): number | undefined {
  const told = reports.map(({ features }) => features?.max);
  return told.includes(undefined) ? undefined : Math.min(...told.flatMap((max) => max ?? []));
}

function scrubFindings({ reports }: HealthView): HealthFinding[] {
  const running = new Tally();
  for (const [brokerId, { scrub }] of reports) {
    if (scrub?.running) running.add(() => `broker ${brokerId}: ${scrub.segmentsDone} of ${scrub.segments} segments`);
  }
  const message = `${many(running.count, 'broker')} ${isOrAre(running.count)} looking for what rotted`;
  return finding('scrubbing', 'notice', running, message, 'it ends by itself; `flotilla log scrub` tells what it finds');
}
