/** The cluster: its brokers, settings, reassignments and open transactions. */
import { type ComponentChildren, h } from 'preact';
import type { ClusterHealth } from '../../http/api/admin/cluster.ts';
import { titleOfKind } from '../flows/components.ts';
import { titleOfFinding } from '../flows/finding.ts';
import { href } from '../frame/address.ts';
import { useLive } from '../frame/live.ts';
import { current } from '../frame/load.ts';
import { sentence } from '../parts/finding.ts';
import { count } from '../parts/format.ts';
import { Page, Stats } from '../parts/layout.ts';
import { Settings } from '../parts/settings.ts';
import { loaded, Notice } from '../parts/states.ts';
import { type Tab, Tabs } from '../parts/tabs.ts';
import { visible } from '../records/code.ts';
import { BrokerTable } from './broker-table.ts';
import { Reassignments } from './reassignments.ts';
import { Transactions } from './transactions.ts';

/** A problem or notice about the cluster itself, from its health report. */
type ClusterFinding = ClusterHealth['findings'][number];

const NAMED_COMPONENTS = 5;

const tabs: readonly Tab[] = [
  { id: 'brokers', label: 'Brokers', needs: [['describe-health']], draw: () => h(Brokers, null) },
  { id: 'settings', label: 'Settings', needs: [['describe-broker-configs']], draw: () => h(Settings, { owner: { kind: 'cluster' } }) },
  { id: 'reassignments', label: 'Reassignments', needs: [['list-reassignments']], draw: () => h(Reassignments, null) },
  { id: 'transactions', label: 'Transactions', needs: [['describe-transaction']], draw: () => h(Transactions, null) },
];

export function ClusterPage() {
  return h(Page, { title: 'Cluster' }, h(Tabs, { tabs }));
}

function Brokers() {
  const health = useLive<ClusterHealth>('health');
  const isCurrent = current(health) !== undefined;
  return loaded(health, ({ status, findings, brokers, topics, partitions, featureLevel, clusterId }) => [
    h(Stats, {
      stats: {
        Status: h('a', { href: '#/' }, isCurrent ? status : 'unknown'),
        Brokers: count(brokers.length),
        Topics: count(topics),
        Partitions: count(partitions.total),
        'Feature level': count(featureLevel),
      },
    }),
    h(StatusReasons, { status, findings }),
    h(BrokerTable, { brokers, isCurrent }),
    h('small', null, 'Cluster id ', h('code', null, clusterId)),
  ]);
}

function reasonOf({ message, items = [] }: ClusterFinding): ComponentChildren {
  const [first] = items;
  if (first === undefined) return sentence(message);
  if (items.length === 1) return [titleOfFinding(first), '.'];
  const names = items.slice(0, NAMED_COMPONENTS).map(({ component }) => component.name);
  const rest = items.length > NAMED_COMPONENTS ? ', …' : '';
  return visible(`${titleOfKind(first, items.length)} (${names.join(', ')}${rest}).`);
}

/**
 * Why a cluster is degraded or unavailable. A page that shows such a status shows these reasons with it.
 *
 * Lists the findings that decide the status, worst first. Notices do not change the status, so they are left out.
 */
function StatusReasons({ status, findings }: Pick<ClusterHealth, 'status' | 'findings'>) {
  if (status === 'healthy') return null;
  const reasons = findings.filter(({ severity }) => severity !== 'notice').map((finding) => h('li', null, reasonOf(finding)));
  return h(
    Notice,
    { tone: status === 'degraded' ? 'warn' : 'bad' },
    h('strong', null, `Why the cluster is ${status}`),
    h('ul', { 'aria-label': 'Reasons' }, reasons),
    h('a', { href: href([]) }, 'See what to do'),
  );
}
