/** Sends and reads records in the form that the lists have. */
import type { Client, Producer } from '../../../src/client/index.ts';
import type { ListedRecord, ListedTopic } from './contents.ts';

export type Unsent = Pick<ListedRecord, 'key' | 'value' | 'trace'> & { readonly partition?: number };

export const textOf = (bytes: Uint8Array | null) => (bytes === null ? null : new TextDecoder().decode(bytes));

/** Sends the records as one batch for each partition, and returns them with their places. */
export function send(producer: Pick<Producer, 'send'>, topic: string, records: readonly Unsent[]): Promise<ListedRecord[]> {
  return Promise.all(
    records.map(async ({ trace, ...record }) => {
      const timestamp = Date.now();
      const headers = trace === undefined ? {} : { trace };
      const { partition, offset } = await producer.send(topic, { ...record, timestamp, headers });
      return { partition, offset, timestamp, key: record.key, value: record.value, ...(trace !== undefined && { trace }) };
    }),
  );
}

/** Returns the committed records of a topic, by partition and offset. */
export async function read(client: Client, topic: string): Promise<ListedRecord[]> {
  const records: ListedRecord[] = [];
  await using consumer = client.consumer({ topics: [topic], from: 'beginning', until: 'end', isolation: 'read_committed' });
  for await (const { partition, offset, timestamp, key, value, headers } of consumer) {
    const trace = textOf(headers.find((header) => header.key === 'trace')?.value ?? null);
    records.push({ partition, offset, timestamp, key: textOf(key), value: textOf(value), ...(trace !== null && { trace }) });
  }
  return inLogOrder(records);
}

export function inLogOrder(records: readonly ListedRecord[]): ListedRecord[] {
  return records.toSorted((a, b) => a.partition - b.partition || a.offset - b.offset);
}

/** Returns the next payments after those in the topic. Each has another amount. */
export function nextPayments({ records }: ListedTopic): Unsent[] {
  return ['ada', 'bob', 'cy', 'dee', 'ada', 'bob'].map((key, at) => {
    const amount = ((records.length + at + 1) * 37) % 101;
    return { key, value: JSON.stringify({ amount }) };
  });
}
