/** The overview page. It shows whether the data is safe and flowing, whether any group is lagging, and which topics are busiest. */
import { h } from 'preact';
import type { ClusterHealth } from '../../http/api/admin/cluster.ts';
import type { FindingList } from '../../http/api/admin/flow-shapes.ts';
import type { GroupLag, Overview, TopicLoad } from '../../http/api/live/shapes.ts';
import { BrokerTable } from '../cluster/broker-table.ts';
import { href } from '../frame/address.ts';
import { api } from '../frame/api.ts';
import { useLive } from '../frame/live.ts';
import { current } from '../frame/load.ts';
import { usePolled } from '../frame/poll.ts';
import { groupColumn, lagColumns, lagTime } from '../groups/lag.ts';
import { Chart, column, Sparkline } from '../parts/chart.ts';
import { UnreachableBrokers } from '../parts/finding.ts';
import { byteRate, bytes, duration } from '../parts/format.ts';
import { Card, Page, Stats } from '../parts/layout.ts';
import { Empty } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { Findings } from './findings.ts';
import { SummaryCards } from './summary-cards.ts';

const topicColumns: readonly Column<TopicLoad>[] = [
  { title: 'Topic', cell: ({ topic }) => h('a', { href: href(['topics', topic]) }, topic) },
  { title: 'Size', cell: ({ sizeBytes }) => bytes(sizeBytes), isNumber: true },
  { title: 'Produced', cell: ({ producedBytes }) => byteRate(producedBytes), isNumber: true },
  { title: 'Trend', cell: ({ trend }) => h(Sparkline, { values: trend }), isMinor: true },
];
const groupColumns = [groupColumn, ...lagColumns];

export function OverviewPage() {
  const health = useLive<ClusterHealth>('health');
  const activity = useLive<Overview>('overview', { hideInternal: true });
  // Poll the findings instead of using a feed. A busy broker samples a feed only once a minute, which is too late for a failure.
  const findings = usePolled((signal) => api<FindingList>('GET', 'api/findings', { signal }));
  return h(
    Page,
    { title: 'Overview' },
    h(SummaryCards, { health, findings, activity }),
    h(Findings, { ofCluster: health.data?.findings ?? [], ofComponents: findings.data?.findings ?? [] }),
    activity.data && figures(activity.data),
    h(StoreCard, { store: health.data?.store }),
    health.data &&
      h(Card, { title: 'Brokers' }, h(BrokerTable, { brokers: health.data.brokers, isCurrent: current(health) !== undefined })),
  );
}

function figures({ history, furthestBehind, busiest, silent, groups }: Overview) {
  const all = (section: string) => h('a', { href: href([section]) }, `All ${section}`);
  const traffic = [column('Produced', history, 1), column('Fetched', history, 2)];
  return [
    h(UnreachableBrokers, { brokers: silent }),
    h(
      'div',
      { class: 'columns' },
      h(
        Card,
        { title: 'Furthest behind', actions: all('groups') },
        h(Chart, { label: 'Oldest waiting record', series: [column('Age', history, 4)], format: lagTime }),
        h(Table<GroupLag>, {
          label: 'groups',
          rows: furthestBehind,
          columns: groupColumns,
          keyOf: ({ group }) => group,
          isFixed: true,
          empty: h(Empty, { title: groups === 0 ? 'No groups to show.' : 'No records are waiting.' }),
        }),
      ),
      h(
        Card,
        { title: 'Busiest topics', actions: all('topics') },
        h(Chart, { label: 'Traffic', series: traffic, format: byteRate }),
        h(Table<TopicLoad>, {
          label: 'topics',
          rows: busiest,
          columns: topicColumns,
          keyOf: ({ topic }) => topic,
          isFixed: true,
          empty: h(Empty, { title: 'No topics with records to show.' }),
        }),
      ),
    ),
  ];
}

/**
 * The overview's card on tiered storage: the bytes on disk and in the object store, the backlog of uploads, and the newest backup's age.
 */
function StoreCard({ store }: Pick<ClusterHealth, 'store'>) {
  if (store === undefined) return null;
  const { url, localBytes, remoteBytes, pendingBytes, behindMs, backupIntervalMs, backupAgeMs, backupVerifiedAgeMs } = store;
  const backup = backupAgeMs === undefined ? 'None known' : `${duration(backupAgeMs)} old`;
  const stats = {
    'On all disks': bytes(localBytes),
    'In the store': bytes(remoteBytes),
    'To upload': bytes(pendingBytes),
    Uploads: behindMs === 0 ? 'On time' : `${duration(behindMs)} behind`,
    Backup: backupIntervalMs === 0 ? 'Off' : backup,
    ...(backupIntervalMs > 0 && { Verified: backupVerifiedAgeMs === undefined ? 'No' : `${duration(backupVerifiedAgeMs)} ago` }),
  };
  const actions = h('a', { href: href(['backups']) }, 'All backups');
  return h(Card, { title: 'Tiers and backup', actions }, h(Stats, { stats }), url && h('p', { class: 'muted' }, h('code', null, url)));
}
