/** The overview page. It shows whether the data is safe, whether any group is lagging, and which topics are busiest. */
import { h } from 'preact';
import type { ClusterHealth } from '../../http/api/admin/cluster.ts';
import type { GroupLag, Overview, TopicLoad } from '../../http/api/live/shapes.ts';
import { BrokerTable } from '../cluster/broker-table.ts';
import { href } from '../frame/address.ts';
import { useLive } from '../frame/live.ts';
import { groupColumn, lagColumns, lagTime } from '../groups/lag.ts';
import { Chart, column, Sparkline } from '../parts/chart.ts';
import { Finding, UnreachableBrokers } from '../parts/finding.ts';
import { byteRate, bytes, count } from '../parts/format.ts';
import { Card, Page } from '../parts/layout.ts';
import { Empty } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { isAboutConnectors, SummaryCards } from './summary-cards.ts';

const tones = { notice: 'info', degraded: 'warn', unavailable: 'bad' } as const;

const topicColumns: readonly Column<TopicLoad>[] = [
  { title: 'Topic', cell: ({ topic }) => h('a', { href: href(['topics', topic]) }, topic) },
  { title: 'Size', cell: ({ sizeBytes }) => bytes(sizeBytes), isNumber: true },
  { title: 'Produced', cell: ({ producedBytes }) => byteRate(producedBytes), isNumber: true },
  { title: 'Trend', cell: ({ trend }) => h(Sparkline, { values: trend }), isMinor: true },
];
const groupColumns = [groupColumn, ...lagColumns];

export function OverviewPage() {
  const health = useLive<ClusterHealth>('health');
  const activity = useLive<Overview>('overview');
  return h(
    Page,
    { title: 'Overview' },
    h(SummaryCards, { health, activity }),
    health.data?.findings.map(finding),
    activity.data && figures(activity.data),
    health.data && h(Card, { title: 'Brokers' }, h(BrokerTable, { brokers: health.data.brokers })),
  );
}

function finding({ kind, severity, message, remedy, named, count: all }: ClusterHealth['findings'][number]) {
  const isConnectors = isAboutConnectors({ kind });
  const linked = (text: string) => {
    if (isConnectors) return text;
    const [place, topic = '', partition = ''] = /^([\w.-]+)\/(\d+)(?![\w/])/.exec(text) ?? [];
    return place === undefined ? text : [h('a', { href: href(['raft', topic, partition]) }, place), text.slice(place.length)];
  };
  const items = [...named.map(linked), ...(all > named.length && named.length > 0 ? [`and ${count(all - named.length)} more`] : [])];
  const list = items.map((item) => h('li', null, item));
  // The message of a finding about brokers already contains their ids.
  const addsSomething = named.some((text) => isConnectors || !/^\d+$/.test(text));
  const link = isConnectors && h('a', { href: href(['connectors']) }, 'Show the connectors');
  return h(Finding, { key: kind, tone: tones[severity], message, remedy }, addsSomething && h('ul', { class: 'named' }, list), link);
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
