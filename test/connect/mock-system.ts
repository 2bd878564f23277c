/** A mock of an outside system: tables of rows in memory, with a source that reads them and a sink that fills one. */
import { defineSink, defineSource, OutageError, type SinkRecord, type Value } from 'flotilla/connect';

export class MockSystem {
  /** What the source reads, by table. */
  readonly tables = new Map<string, Value[]>();
  /** What the sink has written, with its repeats. */
  readonly written: SinkRecord[] = [];
  /** The size of each write. */
  readonly writes: number[] = [];
  /** The last position of each table that the source was told is stored. */
  readonly acknowledged = new Map<string, number>();
  /** The sources and sinks that are open. */
  open = 0;
  /** How often a source was opened. */
  opened = 0;
  isDown = false;

  insert(table: string, ...rows: Value[]): void {
    this.tables.set(table, [...(this.tables.get(table) ?? []), ...rows]);
  }

  get values(): Value[] {
    return this.written.map(({ value }) => value);
  }

  get plugins() {
    return [this.#source(), this.#sink()];
  }

  #reach(): void {
    if (this.isDown) throw new OutageError('The mock system is down.');
  }

  #source() {
    const system = this;
    return defineSource({
      name: 'mock-source',
      classes: ['com.example.MockSourceConnector'],
      doc: 'Reads the tables of a mock.',
      guarantee: ({ replayable }) => (replayable ? 'exactly-once' : 'at-least-once'),
      config: {
        topic: { type: 'string', doc: 'The topic.' },
        'batch.size': { type: 'int', default: 10, min: 1, doc: 'Rows in a batch.' },
        'connect.ms': { type: 'int', default: 0, doc: 'How long it takes to connect, after it has read its offsets.' },
        replayable: { type: 'boolean', default: true, doc: 'Whether it promises exactly once.' },
        login: { type: 'password', default: null, doc: 'A secret.' },
      },
      tasksIntervalMs: () => 500,
      tasks(_, maxTasks) {
        const names = [...system.tables.keys()].sort();
        const count = Math.max(1, Math.min(maxTasks, names.length));
        return Array.from({ length: count }, (_, task) => ({ tables: names.filter((_, at) => at % count === task).join() }));
      },
      checkOffset: (_, { position }) => (Number.isInteger(position) ? undefined : 'An offset needs a position.'),
      async *read({ config, share, offset, sleep }) {
        const tables = share['tables']?.split(',').filter(Boolean) ?? [];
        const positions = new Map(tables.map((table) => [table, Number(offset({ table })?.['position'] ?? 0)]));
        system.open++;
        system.opened++;
        try {
          await sleep(config['connect.ms']);
          for (;;) {
            system.#reach();
            for (const [table, from] of positions) {
              const rows = system.tables.get(table)?.slice(from, from + config['batch.size']) ?? [];
              const position = from + rows.length;
              positions.set(table, position);
              const records = rows.map((value) => ({ topic: config.topic, key: table, value }));
              const onStored = () => void system.acknowledged.set(table, position);
              if (rows.length > 0) yield { records, partition: { table }, offset: { position }, onStored };
            }
            await sleep(20);
          }
        } finally {
          system.open--;
        }
      },
    });
  }

  #sink() {
    return defineSink({
      name: 'mock-sink',
      classes: ['com.example.MockSinkConnector'],
      doc: 'Writes to a mock.',
      config: {
        'batch.size': { type: 'int', default: 100, min: 1, doc: 'Records in a write.' },
        'delay.ms': { type: 'int', default: 0, doc: 'How long a write takes.' },
        'retry.in.place': { type: 'boolean', default: false, doc: 'Whether it retries a write itself.' },
        login: { type: 'password', default: null, doc: 'A secret.' },
      },
      batchSize: (config) => config['batch.size'],
      open: () => void this.open++,
      close: () => void this.open--,
      write: async (records, { config, reject, retry, sleep, log }) => {
        const write = async () => {
          await sleep(config['delay.ms']);
          this.#reach();
          this.writes.push(records.length);
          for (const record of records) {
            if (record.value !== 'poison') this.written.push(record);
            else {
              log.info('mock.refused', { request: { login: config.login?.reveal() } });
              reject(record, new Error(`The mock refuses this row for the login ${config.login?.reveal()}`));
            }
          }
        };
        await (config['retry.in.place'] ? retry(write) : write());
      },
    });
  }
}
