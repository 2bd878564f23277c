/** Measures what a cluster holds: in its lists and metrics, on its disks, and in its processes. It needs Linux's /proc. */
import { readdirSync, readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseExposition } from '../http/exposition.ts';
import { until } from '../processes.ts';
import type { AgedCluster, AgedProcess } from './aged-cluster.ts';
import { churnedNamesIn, request, runSql } from './churn.ts';

/** These have a fixed size, and are reused. */
const PREALLOCATED = /(?:^|\/)(?:wal|reserve)\b/;

/** Returns the churned things that each list still names. It leaves out the lists that name none. */
export async function listedRemains(cluster: AgedCluster): Promise<Record<string, unknown>> {
  const { admin } = cluster.client;
  const lists: Record<string, unknown> = {
    topics: await admin.listTopics(),
    groups: await admin.groups.list(),
    queues: await admin.queues.list(),
    schedules: await admin.schedules.list(),
    transactions: await admin.listTransactions(),
    subjects: await admin.schemas.subjects({ deleted: true }),
    users: [await admin.users.list(), await admin.acls.list(), await admin.quotas.list()],
    connectors: await request(`${cluster.worker.url}/connectors`),
    queries: await runSql(cluster, 'SHOW QUERIES;'),
    components: await admin.flows.describe(),
  };
  for (const each of [...cluster.brokers, cluster.worker]) lists[`metrics of ${each.name}`] = await seriesOf(each);
  const named = Object.entries(lists).map(([list, items]) => [list, churnedNamesIn([JSON.stringify(items)])] as const);
  return Object.fromEntries(named.filter(([, names]) => Object.keys(names).length > 0));
}

/** Leaves out the counters of topics. Those of a deleted topic stay until 200 topics have some, so that their sum does not fall. */
async function seriesOf({ url }: AgedProcess): Promise<unknown[]> {
  const { samples, types } = parseExposition(await request(`${url}/metrics`));
  return samples.filter(({ name, labels }) => !(types.get(name) === 'counter' && 'topic' in labels));
}

export interface Resources {
  /** Folders count too, because an empty one may be left behind. */
  readonly files: number;
  readonly kilobytes: number;
  readonly descriptors: number;
  readonly threads: number;
}

export function resourcesOf({ pid, directory }: AgedProcess): Resources {
  return { ...sizeOf(directory), descriptors: readdirSync(`/proc/${pid}/fd`).length, threads: readdirSync(`/proc/${pid}/task`).length };
}

export function sizeOf(directory: string): Pick<Resources, 'files' | 'kilobytes'> {
  let files = 0;
  let bytes = 0;
  const visit = (relative: string) => {
    const path = join(directory, relative);
    const stats = PREALLOCATED.test(relative) ? undefined : statSync(path, { throwIfNoEntry: false });
    if (stats === undefined) return;
    files++;
    if (stats.isFile()) bytes += stats.size;
    else for (const name of entriesOf(path)) visit(join(relative, name));
  };
  visit('');
  return { files, kilobytes: Math.round(bytes / 1024) };
}

/** The folder may be deleted at any moment. */
function entriesOf(path: string): string[] {
  try {
    return readdirSync(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}

/** The live objects of a process's main thread. */
export interface Heap {
  /** Without compiled code, which grows for as long as V8 optimizes. */
  readonly kilobytes: number;
  /** The number of objects, by their constructor's name. */
  readonly instances: ReadonlyMap<string, number>;
  readonly names: ReturnType<typeof churnedNamesIn>;
}

/** Takes a heap snapshot, which collects the garbage first and pauses the process for some seconds. */
export async function heapOf({ snapshots }: AgedCluster, { pid, url }: AgedProcess): Promise<Heap> {
  process.kill(pid, 'SIGUSR2');
  await until(() => readdirSync(snapshots).length > 0);
  // The process answers once it has written the whole file.
  await until(() => request(`${url}/metrics`).then(Boolean, () => false));
  const path = join(snapshots, readdirSync(snapshots)[0]!);
  const { snapshot, nodes, strings } = JSON.parse(readFileSync(path, 'utf8'));
  rmSync(path);

  const fields: string[] = snapshot.meta.node_fields;
  const typeField = fields.indexOf('type');
  const nameField = fields.indexOf('name');
  const sizeField = fields.indexOf('self_size');
  const types: string[] = snapshot.meta.node_types[typeField];
  const instances = new Map<string, number>();
  let bytes = 0;
  for (let node = 0; node < nodes.length; node += fields.length) {
    const type = types[nodes[node + typeField]];
    const name: string = strings[nodes[node + nameField]];
    if (type !== 'code') bytes += nodes[node + sizeField];
    if (type === 'object') instances.set(name, (instances.get(name) ?? 0) + 1);
  }
  return { kilobytes: Math.round(bytes / 1024), instances, names: churnedNamesIn(strings) };
}
