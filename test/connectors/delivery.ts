/**
 * The one case of each connector in CI: over a crash of the worker, the rows that come out are those that went in. A row may come twice
 * only if the connector does not promise exactly once. The long tests put the same subjects through all of faults.ts.
 */
import { checkSink, checkSource } from 'flotilla/connect/testing';
import { expect, it } from 'vitest';
import { idsOf, type Row, rowsFrom, type SinkSubject, type SourceSubject } from './faults.ts';

/** This many rows go in before the crash, and as many during it. */
const ROWS = 20;

export function testSinkDelivery({ sink, port, prepare, badRecords }: Omit<SinkSubject, 'place' | 'wrongLogin' | 'questions'>): void {
  it(`${sink.name} writes every good record over a crash, and makes a dead letter of each bad one`, async () => {
    const { config, written } = await prepare(await port());
    await checkSink({ sink, config, badRecords, records: ROWS, crashes: 1, written: async () => (await written()).map(({ id }) => id) });
    // The check ends with a replay and one more record.
    expect(idsOf(await written())).toEqual(idsOf(rowsFrom(0, 2 * ROWS + 1)));
  });
}

export function testSourceDelivery({ source, port, prepare, rowOf = JSON.parse }: Omit<SourceSubject, 'questions'>): void {
  it(`${source.name} reads every row over a crash`, async () => {
    const { config, topic, add } = await prepare(await port());
    const arrived: Row[] = [];
    await checkSource({
      source,
      config,
      topic,
      records: ROWS,
      crashes: 1,
      add: (ids) => add(ids.map((id) => ({ id }))),
      idOf({ value }) {
        const row = rowOf(value ?? '');
        arrived.push(row);
        return row.id;
      },
    });
    expect(idsOf(arrived)).toEqual(idsOf(rowsFrom(0, 2 * ROWS)));
  });
}
