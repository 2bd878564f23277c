import { defineSink, defineSource, type SinkRecord } from 'flotilla/connect';
import { checkSink, checkSource } from 'flotilla/connect/testing';
import { TestCluster } from 'flotilla/testing';
import { describe, expect, it } from 'vitest';

/** `resume` turns the stored position into the one at which the source goes on. */
async function runSource(resume: (stored: number) => number) {
  const rows: number[] = [];
  const source = defineSource({
    name: 'rows',
    doc: 'Reads a mock.',
    guarantee: 'exactly-once',
    config: {},
    async *read({ offset, sleep }) {
      for (let position = resume(Number(offset({})?.['position'] ?? 0)); ; await sleep(10)) {
        const records = rows.slice(position, position + 5).map((value) => ({ topic: 'rows', value }));
        position += records.length;
        if (records.length > 0) yield { records, offset: { position } };
      }
    },
  });
  await using cluster = await TestCluster.start({ time: 'virtual' });
  const idOf = ({ value }: { value: string | null }) => Number(value);
  await checkSource({ source, cluster, config: {}, topic: 'rows', records: 30, within: '3s', add: (ids) => rows.push(...ids), idOf });
}

async function runSink(write: (rows: number[], id: number, reject: () => void) => unknown) {
  const rows: number[] = [];
  const idOf = ({ value }: SinkRecord) => (value as { id: number }).id;
  const sink = defineSink({
    name: 'rows',
    doc: 'Fills a mock.',
    guarantee: 'exactly-once',
    config: {},
    write: (records, { reject }) => {
      for (const record of records) write(rows, idOf(record), () => reject(record, new Error('It has no id.')));
    },
  });
  await using cluster = await TestCluster.start({ time: 'virtual' });
  await checkSink({ sink, cluster, config: {}, records: 30, written: () => rows, badRecords: [{ value: '{}' }] });
}

describe('checkSource', () => {
  it('passes a source that goes on from its offset', async () => {
    await expect(runSource((stored) => stored)).resolves.toBeUndefined();
  });

  it('finds a source that repeats a row after a crash', async () => {
    await expect(runSource((stored) => Math.max(0, stored - 1))).rejects.toThrow(/promises exactly once, but the ids .* arrived twice/);
  });

  it('finds a source that skips a row after a crash', async () => {
    await expect(runSource((stored) => stored && stored + 1)).rejects.toThrow(/The ids .* did not arrive/);
  });
});

describe('checkSink', () => {
  it('passes a sink that ignores repeats and rejects bad records', async () => {
    await expect(
      runSink((rows, id, reject) => (id === undefined ? reject() : rows.includes(id) || rows.push(id))),
    ).resolves.toBeUndefined();
  });

  it('finds a sink that writes repeats', async () => {
    await expect(runSink((rows, id, reject) => (id === undefined ? reject() : rows.push(id)))).rejects.toThrow('arrived twice');
  });

  it('finds a sink that drops a bad record silently', async () => {
    await expect(runSink((rows, id) => id === undefined || rows.includes(id) || rows.push(id))).rejects.toThrow('2 bad records, but 1');
  });

  it('finds a sink that fails at a bad record', async () => {
    await expect(runSink((rows, id) => rows.push(id.valueOf()))).rejects.toThrow(/The connector failed. TypeError/);
  });
});
