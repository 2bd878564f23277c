/** A worker on virtual time that captures a mock of a database. */
import { defineSink, RESYNC_HEADER, type SinkRecord } from 'flotilla/connect';
import type { GivenConfig } from 'flotilla/connect/testing';
import { expect } from 'vitest';
import type { ResyncRequest } from '../../../src/connect/cluster/resyncs.ts';
import { connectorsOf } from '../../connect/findings.ts';
import { start } from '../../connect/scene.ts';
import { releaseResyncs } from './copies.ts';
import { MockDatabase } from './mock-database.ts';

export const CHANGES = { 'connector.class': 'mock-changes', 'topic.prefix': 'db', 'incremental.snapshot.chunk.size': 20 };
export const UNWRAP = { transforms: 'row', 'transforms.row.type': 'io.debezium.transforms.ExtractNewRecordState' };

const textOf = (bytes: Uint8Array | null) => bytes && Buffer.from(bytes).toString('latin1');

function parse(text: string | null) {
  const json = JSON.parse(text ?? 'null');
  return json?.schema === undefined ? json : json.payload;
}

export async function startResyncs(database = new MockDatabase(), others: readonly MockDatabase[] = []) {
  const sunk: SinkRecord[] = [];
  const sink = defineSink({ name: 'collecting', doc: 'Collects records.', config: {}, write: (records) => void sunk.push(...records) });
  const copying = { ...sink, name: 'copying', sweep() {} };
  const plugins = [database.plugin, sink, copying, ...others.map(({ plugin }, at) => ({ ...plugin, name: `mock-changes-${at + 2}` }))];
  const scene = await start({ plugins });
  const { cluster, connect, client } = scene;
  const create = (config: GivenConfig = {}) => connect.create('in', { ...CHANGES, ...config });
  const stale = async () => (await connect.status('in')).stale;
  const ask = (request: ResyncRequest) => connect.ask((all, call) => all.resync('in', request, call));
  const caughtUp = (name = 'in', { log } = database) =>
    cluster.until(async () => expect((await connect.offsets(name)).map(({ offset }) => offset?.['position'])).toContain(log.length), '5m');
  const settled = async () => {
    await caughtUp();
    await cluster.until(async () => expect((await stale())?.tables ?? []).toEqual([]), '10m');
  };
  /** Sends a request, lets the resyncs run, and returns the request's outcome. */
  const resync = async (request: ResyncRequest) => {
    const reply = await ask(request);
    await cluster.until(async () => expect(JSON.stringify(await connect.offsets('in'))).toContain('id' in reply ? reply.id : ''));
    releaseResyncs();
    const find = async () => (await stale())?.commands.find(({ id }) => 'id' in reply && id === reply.id);
    await cluster.until(async () => {
      const command = await find();
      return command !== undefined && command.completed + command.failed === command.tables;
    }, '5m');
    return find();
  };
  /** The committed records of a topic, partition by partition. */
  const recordsOf = async (topic: string) => {
    const read = async () => {
      await using consumer = client.consumer({ topics: [topic], from: 'beginning', until: 'end', isolation: 'read_committed' });
      const records = [];
      for await (const { partition, offset, key, value, headers } of consumer) {
        const resyncId = textOf(headers.find((header) => header.key === RESYNC_HEADER)?.value ?? null);
        records.push({ partition, offset, key: textOf(key), value: textOf(value), resyncId });
      }
      return records;
    };
    await cluster.clock.advance('1s');
    return (await cluster.clock.waitedFor(read())).sort((a, b) => a.partition - b.partition || a.offset - b.offset);
  };
  /** The rows that a JSON topic has after compaction, as pairs of an id and a value. With `byId`, keys are compared by their id alone. */
  const rowsIn = async (topic: string, byId = false) => {
    const rows = new Map<unknown, [number, number]>();
    for (const { partition, key, value } of await recordsOf(topic)) {
      const data = parse(value);
      const row = data?.op === undefined ? data : data.after;
      const id = byId ? parse(key).id : `${partition} ${key}`;
      if (row === null || row.__deleted === 'true') rows.delete(id);
      else rows.set(id, [row.id, row.value]);
    }
    return [...rows.values()].sort(([a], [b]) => a - b);
  };
  const truthOf = (...tables: string[]) =>
    tables.flatMap((table) => [...(database.tables.get(table)?.rows ?? [])]).sort(([a], [b]) => a - b);
  const findings = async () => (await connectorsOf(cluster)).flatMap((component) => component.findings);
  return {
    ...scene,
    database,
    sunk,
    create,
    stale,
    ask,
    caughtUp,
    settled,
    resync,
    recordsOf,
    rowsIn,
    truthOf,
    findings,
    parse,
  };
}
