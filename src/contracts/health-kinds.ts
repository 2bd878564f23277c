/** The kinds of findings about the core's health. finding-kinds.ts explains the tables. */
import { many } from '../base/format-value.ts';
import type { FindingKind, ReportedKind } from './finding-kinds.ts';

const unavailable = (meaning: string): FindingKind => ({ severity: 'unavailable', meaning });
const degraded = (meaning: string): FindingKind => ({ severity: 'degraded', meaning });
const notice = (meaning: string): FindingKind => ({ severity: 'notice', meaning });

/** The SDK detects these in the brokers' reports (src/client/health). Each is worded there, because its words depend on what was found. */
export const healthKinds = {
  offline: unavailable('A partition has too few replicas to elect a leader.'),
  leaderless: unavailable('A partition has enough replicas, but none leads.'),
  refusing: unavailable('Fewer replicas are in sync than `min.insync.replicas`.'),
  unwritable: unavailable(
    'A partition rejects records because it has fewer replicas than `min.insync.replicas`. It was recovered and has not regained them.',
  ),

  'under-replicated': degraded('A replica is down or too far behind.'),
  untold: degraded("A partition's leader did not answer."),
  'broker-down': degraded('A broker does not answer, and the controller has fenced it.'),
  'broker-unreachable': degraded('A broker sends heartbeats, but does not answer at its advertised address.'),
  'broker-not-ready': degraded('A broker fails its [probe](#probes).'),
  'disk-full': degraded('A broker rejects records, because its disk is full. It is `unavailable` if all do.'),
  'replica-opening': degraded('A replica is not open yet.'),
  'replica-failed': degraded('A replica could not be opened.'),
  'replica-quarantined': degraded("A replica's log differs from the others'."),
  'replica-damaged': degraded('A replica has corrupt entries.'),
  'replica-on-probation': degraded("A replica's log could not be proved complete after a start."),
  'replicas-on-one-machine': degraded("A partition's majority [depends on one machine](broker-behavior.md#racks-and-machines)."),
  'controllers-on-one-machine': degraded("The controllers' majority depends on one machine."),
  'replicas-in-one-rack': degraded("A partition's majority depends on one rack."),
  'controllers-in-one-rack': degraded("The controllers' majority depends on one rack."),
  'repair-blocked': degraded('A lost replica [cannot be replaced](balancer.md#disk-space). It is a notice if only a machine is missing.'),
  'listener-full': degraded(
    'Clients have [used up a connection limit](../troubleshooting/cannot-connect.md#a-listener-is-full), so new ones are refused.',
  ),
  'certificate-expired': degraded("A certificate in a listener's chain has expired."),
  'certificate-not-loaded': degraded('A changed file is invalid, or [would be rejected](tls.md#what-a-broker-checks).'),
  'clock-wrong': degraded("A broker's clock differs from most others by more than a minute."),
  'transaction-stuck': degraded(
    'A transaction is 10 s past its timeout, or has been open for 10 s while a partition that it needs has no leader.',
  ),

  'certificate-expiring': notice('A certificate expires within 21 days.'),
  'listener-filling': notice('Clients use 80% of a connection limit, or one address has reached its own.'),
  'listener-exposed': notice('Other machines can reach a listener that has no TLS and no login.'),
  moving: notice('Replicas are being moved.'),
  'broker-draining': notice('A broker gives up its leaderships.'),
  'broker-decommissioning': notice('A broker gives up its replicas.'),
  scrubbing: notice('A broker scans its disk for corrupt data.'),
  'leaders-not-preferred': notice('A partition is not led by its [preferred broker](leaders.md).'),
  'replicas-uneven': notice('Brokers have uneven numbers of replicas.'),
  'hot-partition': notice("A partition gets far more than its share of a topic's traffic."),
  'disk-filling': notice('A disk is filling up.'),
  'decommission-blocked': notice('The [balancer](balancer.md#findings) cannot empty a broker.'),
  'spread-blocked': notice('The balancer cannot spread replicas over racks or machines.'),
  'disk-relief-blocked': notice('The balancer cannot relieve a full disk.'),
  'moves-blocked': notice('The balancer cannot make another move that is needed.'),
  'limited-by-loop': notice(
    'A busy event loop has [delayed producers](../internals/architecture/backpressure.md#admission) for most of the last seconds.',
  ),
  'limited-by-disk': notice('A slow disk has done so.'),
  'limited-by-replication': notice('Batches that wait to be committed have done so.'),
  'limited-by-memory': notice('The limit on the memory for requests has done so.'),
  'two-replicas': notice('A topic has two replicas. It stops when either broker does, unlike in Kafka.'),
  'fewer-replicas-than-min-insync': notice(
    'A topic acknowledges records with fewer copies than `min.insync.replicas`, because it has no more replicas.',
  ),
  'releases-differ': notice('The brokers run different releases.'),
  'feature-level': notice('An [upgrade](../operations/upgrades.md#upgrading) is not finalized.'),
  'controllers-even': notice('The number of controllers is even.'),
  'controllers-few': notice('One controller serves three or more machines.'),
  'quorum-recovered': notice('An operator accepted data loss to recover the controllers.'),
  'recovered-with-loss': notice('An operator accepted data loss to recover a partition.'),
  'transaction-open': notice(
    'A transaction has been [open for 10 s or more](../troubleshooting/consumer-stuck.md#an-open-transaction-blocks-the-consumer).',
  ),
};
export type HealthKind = keyof typeof healthKinds;

/** src/broker/operations/health/flaws.ts detects these. */
export const flawKinds = {
  'internal-topic-damaged': {
    severity: 'degraded',
    meaning: 'An [internal topic](topic-behavior.md#internal-topics) has settings or partitions that can lose or refuse its records.',
    describe: (count) => ({
      message: `Internal topics have ${many(count, 'problem')} that can lose or refuse their records.`,
      remedy:
        'Set the needed values with `flotilla topic alter`. To remove partitions from `_schemas`, see "Repair" in docs/schema-registry.md.',
    }),
  },
  // Like other past losses this is only a notice, because it lasts for as long as the topic exists.
  'schemas-lost': {
    severity: 'notice',
    meaning: 'Records of `_schemas` were deleted, or an id names two schemas. See [repair](../schema-registry.md#repair).',
    describe: () => ({
      message: 'The schema registry has lost schemas, so records that refer to them cannot be decoded.',
      remedy: 'Import the schemas again under their old ids. See "Repair" in docs/schema-registry.md.',
    }),
  },
  'internal-topic-unprotected': {
    severity: 'notice',
    meaning: '`flotilla.unprotected.topics` is set.',
    describe: (count) => ({
      message: `Clients can delete or overwrite ${many(count, 'internal topic')}.`,
      remedy: 'When you are done, run `flotilla config unset cluster flotilla.unprotected.topics`.',
    }),
  },
  'dead-letters-without-owner': {
    severity: 'notice',
    meaning: "A queue's dead letter topic has [no owner](access-control.md#dead-letters-of-a-queue).",
    describe: (count) => ({
      message: `The dead letter topic of ${many(count, 'queue')} has no owner, so no user's rights limit what is copied there.`,
      remedy:
        "Check each group's errors.deadletterqueue settings with `flotilla queue config GROUP`, and set them again to become their owner.",
    }),
  },
  'leader-racks-unmet': {
    severity: 'notice',
    meaning: 'A topic lacks replicas in its [leader racks](leaders.md#leaders-in-named-racks).',
    describe: (count) => ({
      message: `Topics name ${many(count, 'rack')} in flotilla.leader.racks where their partitions cannot be led.`,
      remedy:
        'Run `flotilla cluster balance` to move replicas there. If a rack has no broker, add one, or remove the rack from the setting.',
    }),
  },
  'leaders-outside-racks': {
    severity: 'notice',
    meaning: 'A topic has leaders outside its preferred rack.',
    describe: (count) => ({
      message: `${many(count, 'topic')} ${count === 1 ? 'has' : 'have'} leaders outside the preferred rack.`,
      remedy:
        "Leaders return once the rack's brokers are up, active and in sync. With auto.leader.rebalance.enable=false, run `flotilla leader elect --preferred --all`.",
    }),
  },
  'client-metrics-dropped': {
    severity: 'notice',
    meaning: 'A broker has dropped [metrics that clients pushed](../operations/client-metrics.md#limits).',
    describe: (count) => ({
      message: `${many(count, 'broker')} dropped metrics that clients pushed in the last 10 minutes.`,
      remedy: 'Subscribe to fewer metrics or clients, or raise the limit. See "Limits" in docs/operations/client-metrics.md.',
    }),
  },
} satisfies Record<string, ReportedKind>;
