/** A mock of a change capture source, which writes a table's change events with their JSON schemas into a simulated cluster. */
import type { Client } from '../../../src/client/index.ts';
import type { OpenQuery } from '../../../src/sql/cluster/engine.ts';
import type { Row } from '../../../src/sql/types.ts';

type Fields = Record<string, unknown>;

export class CapturedTopic {
  /** The Connect types of the table's columns. Assign others to alter the table. */
  columns: Record<string, string> = { id: 'int32', customer: 'string', amount: 'int32' };
  key = ['id'];
  readonly #topic: string;
  readonly #producer: ReturnType<Client['producer']>;

  constructor(client: Client, topic: string) {
    this.#topic = topic;
    this.#producer = client.producer();
  }

  async upsert(...rows: Fields[]): Promise<void> {
    for (const row of rows) await this.#send(row, 'c');
  }

  async delete(row: Fields, headers: Record<string, string> = {}): Promise<void> {
    await this.#send(row, 'd', headers);
    await this.#producer.send(this.#topic, { key: this.#keyOf(row), value: null, headers });
  }

  async #send(row: Fields, op: string, headers: Record<string, string> = {}): Promise<void> {
    const after = { ...this.#schemaOf(Object.keys(this.columns)), field: 'after' };
    const schema = { type: 'struct', fields: [after, { type: 'string', field: 'op' }] };
    const value = JSON.stringify({ schema, payload: { after: op === 'd' ? null : row, op } });
    await this.#producer.send(this.#topic, { key: this.#keyOf(row), value, headers });
  }

  #keyOf(row: Fields): string {
    return JSON.stringify({ schema: this.#schemaOf(this.key), payload: Object.fromEntries(this.key.map((name) => [name, row[name]])) });
  }

  #schemaOf(names: readonly string[]) {
    return { type: 'struct', optional: true, fields: names.map((field) => ({ field, type: this.columns[field], optional: true })) };
  }
}

/** Collects what a push query sends. A tombstone has the word `deleted` before its values. */
export function subscribe({ batches }: OpenQuery) {
  const received = { rows: [] as Row[], error: undefined as string | undefined };
  const collect = async () => {
    for await (const { rows, tombstones } of batches)
      received.rows.push(...rows.map((row, at) => (tombstones?.has(at) ? ['deleted', ...row] : row)));
  };
  collect().catch((error: Error) => Object.assign(received, { error: error.message }));
  return received;
}
