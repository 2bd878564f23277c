/** The metrics of links. A cluster without links reports none. */

import type { Metric } from '../../broker/metrics/metric.ts';
import type { Sample } from '../../broker/metrics/sample.ts';
import { LINK_FINDING_KINDS } from '../../contracts/link-health.ts';
import { mirrorPartitionStates } from '../../contracts/links.ts';
import type { ObservedLink, ObservedLinks } from './observation.ts';

function ofEach(read: (link: ObservedLink) => readonly Sample[]): Metric<ObservedLinks>['read'] {
  return ({ links }) => links.flatMap(read);
}

/** Returns one sample, or none if the value is unknown. */
function sample(labels: Sample['labels'], value: number | undefined): Sample[] {
  return value === undefined ? [] : [{ labels, value }];
}

export const linkMetrics: readonly Metric<ObservedLinks>[] = [
  {
    name: 'flotilla_mirror_lag_records',
    type: 'gauge',
    help: 'Offsets that the mirrors led by this broker lacked when their source last answered. Topics are combined as in flotilla_log_size_bytes.',
    labels: ['link', 'topic'],
    read: ofEach(({ link, lags }) => lags.flatMap(({ topic, records }) => sample({ link, topic }, records))),
  },
  {
    name: 'flotilla_mirror_lag_seconds',
    type: 'gauge',
    help: 'How far the slowest of those partitions is behind. It grows while the source cannot be reached.',
    labels: ['link', 'topic'],
    read: ofEach(({ link, lags }) => lags.flatMap(({ topic, ms }) => sample({ link, topic }, ms && ms / 1000))),
  },
  {
    name: 'flotilla_mirror_partitions',
    type: 'gauge',
    help: 'Partitions of a link that this broker leads, by state: `starting`, `copying`, `stopped`, `sealed`, `diverged`, `promoting` or `promoted`.',
    labels: ['link', 'state'],
    read: ofEach(({ link, led }) =>
      mirrorPartitionStates
        .filter((state) => state !== 'unavailable')
        .flatMap((state) => sample({ link, state }, led.filter(({ status }) => status.state === state).length)),
    ),
  },
  {
    name: 'flotilla_mirror_skipped_offsets',
    type: 'gauge',
    help: 'Offsets that the source deleted before they were copied, in the partitions that this broker leads.',
    labels: ['link'],
    read: ofEach(({ link, led }) => [{ labels: { link }, value: led.reduce((sum, { status }) => sum + status.skipped, 0) }]),
  },
  {
    name: 'flotilla_link_copied_bytes_total',
    type: 'counter',
    help: 'Bytes of record batches that this broker has copied from a source.',
    labels: ['link'],
    read: ofEach(({ link, copiedBytes }) => sample({ link }, copiedBytes)),
  },
  {
    name: 'flotilla_link_errors',
    type: 'gauge',
    help: 'Findings of the severity `error` that a link has had for 15 s or more. Only the controller reports them.',
    labels: ['link'],
    read: ofEach(({ link, errors }) => sample({ link }, errors)),
  },
  {
    name: 'flotilla_link_problems',
    type: 'gauge',
    help: 'Problems of links and mirrors, by the kind of their finding in `flotilla cluster health`. Every broker counts the paused links.',
    labels: ['kind'],
    read: ({ problems }) => LINK_FINDING_KINDS.flatMap((kind) => sample({ kind }, problems.find((each) => each.kind === kind)?.count ?? 0)),
  },
];
