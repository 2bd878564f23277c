/** What the tests of stale tables share: the copy that a topic's last records make, and the stale tables in a connector's offsets. */
import type { Client } from 'flotilla';
import type { TestConnect } from 'flotilla/connect/testing';
import type { TestCluster } from 'flotilla/testing';
import { onTestFinished, vi } from 'vitest';
import { Resyncs } from '../../../connectors/common/debezium/resync/resyncs.ts';

type Fields = Record<string, unknown>;

/** Routes only a table `outbox`. No resync brings back an outbox's events, so a lost position fails such a source. */
export const WITH_OUTBOX = {
  transforms: 'outbox',
  'transforms.outbox.type': 'io.debezium.transforms.outbox.EventRouter',
  'transforms.outbox.predicate': 'isOutbox',
  predicates: 'isOutbox',
  'predicates.isOutbox.type': 'TopicNameMatches',
  'predicates.isOutbox.pattern': '.*outbox',
};

const clients = new WeakMap<TestCluster, Client>();

/** Returns the `after` of each key's last record, unless that is a delete or a tombstone. A missing topic is an empty copy. */
export async function lastRows<After = Fields>({ cluster }: TestConnect, topic: string): Promise<After[]> {
  const client = clients.get(cluster) ?? (await cluster.client());
  clients.set(cluster, client);
  // Reading a missing topic would wait for it to be created.
  const topics = await cluster.clock.waitedFor(client.admin.listTopics());
  const records = topics.some(({ name }) => name === topic) ? await cluster.records(topic) : [];
  const last = new Map(records.map(({ key, value }) => [key, JSON.parse(value ?? 'null')?.after]));
  return [...last.values()].filter((after) => after != null);
}

/** Returns rows as sorted texts. Null fields are left out, because a copy has null for a field that a record lacks. */
export function comparable(rows: readonly Fields[]): string[] {
  const fieldsOf = (row: Fields) => Object.entries(row).filter(([, value]) => value !== null);
  return rows.map((row) => JSON.stringify(fieldsOf(row).sort(([a], [b]) => a.localeCompare(b)))).sort();
}

/** Returns why each stale table is stale, followed by the failure of its resync if there was one. */
export async function staleTables(connect: TestConnect, connector: string): Promise<Record<string, string>> {
  const offsets = (await connect.offsets(connector)).filter(({ partition }) => 'stale' in partition);
  return Object.fromEntries(
    offsets.map(({ partition, offset }) => [partition['stale'], [offset?.['reason'], offset?.['failure'] ?? []].flat().join(' ')]),
  );
}

/** Keeps the sources of this process from beginning a resync, so that a stale table stays stale until {@link releaseResyncs}. */
export function holdResyncs(): void {
  vi.spyOn(Resyncs.prototype, 'advance').mockResolvedValue();
  onTestFinished(releaseResyncs);
}

export function releaseResyncs(): void {
  vi.spyOn(Resyncs.prototype, 'advance').mockRestore();
}

/** Asks for the resyncs that empty the copies of the dropped tables, as their user would. It leaves out those that exist again. */
export async function emptyDropped(connect: TestConnect, connector: string, exists: (table: string) => unknown): Promise<void> {
  for (const { partition, offset } of await connect.offsets(connector)) {
    const table = String(partition['stale']);
    if (!offset?.['isDropped'] || offset['requestedBy'] !== undefined || (await exists(table))) continue;
    await connect.ask((all, call) => all.resync(connector, { tables: [table] }, call));
  }
}

/** Kills the only worker, runs `meanwhile`, and starts the worker again. */
export async function crash(connect: TestConnect, meanwhile?: () => Promise<unknown>): Promise<void> {
  connect.kill(1);
  await meanwhile?.();
  await connect.cluster.clock.advance('6s');
  await connect.startWorker(1);
}
