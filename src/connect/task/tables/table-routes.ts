/** Learns from a source's records which topics hold tables, and whether compaction would keep all their rows. */
import type { RowKind, SourceDefinition } from '../../api/connector.ts';
import type { ConnectRecord } from '../../api/record.ts';
import type { Attempt } from '../attempt.ts';
import { type Pipeline, withRecordDefaults } from '../pipeline.ts';
import { keepsKeysApart, namesTable } from './row-keys.ts';

/** What a task knows about a topic that holds tables. */
export interface TableTopic {
  /** The tables' topics before the transforms. */
  readonly sources: Set<string>;
  /** Whether a record has been seen that replaces the earlier ones of its key. */
  hasRows: boolean;
  /** Whether a record has been seen that does not. */
  hasChanges: boolean;
  /** Whether each key so far names its table, so that the keys of several tables cannot clash. */
  namesTables: boolean;
  /** Whether something has been learned that the topic's settings may not reflect yet. */
  isChanged: boolean;
}

/** The kinds of record that one of a source's topics has had. */
interface Seen {
  readonly keySchemas: WeakSet<object>;
  /** The topics after the transforms. */
  readonly topics: Set<string>;
}

/** Stands for the schema of a missing key. */
const NO_KEY = {};

export class TableRoutes {
  /** By the topics' names after the transforms. */
  readonly topics = new Map<string, TableTopic>();
  readonly #attempt: Attempt;
  readonly #plugin: SourceDefinition;
  readonly #openPipeline: () => Promise<Pipeline>;
  readonly #seen = new Map<string, Seen>();
  readonly #routed = new Map<string, string | undefined>();

  /** `openPipeline` returns the pipeline for made-up records. */
  constructor(attempt: Attempt, openPipeline: () => Promise<Pipeline>) {
    this.#attempt = attempt;
    this.#plugin = attempt.resolved.plugin as SourceDefinition;
    this.#openPipeline = openPipeline;
  }

  /**
   * Call it with each record, and the topic that the transforms have chosen for it. It returns a promise only for the first record of each
   * topic and key schema.
   */
  note(record: ConnectRecord, topic: string): Promise<void> | undefined {
    if (this.#plugin.describeRow === undefined) return undefined;
    const seen = this.#seen.get(record.topic);
    if (seen?.keySchemas.has(record.keySchema ?? NO_KEY) && seen.topics.has(topic)) return undefined;
    const kind = this.#plugin.describeRow(record, this.#attempt.resolved.config);
    // A delete shows only that the topic holds a table.
    if (kind === undefined || (kind === 'delete' && seen?.topics.has(topic))) return undefined;
    return this.#learn(record, topic, kind);
  }

  /** Notes a table that may not have had a record yet. Returns its topic after the transforms, or undefined if it is an outbox. */
  async expect(sourceTopic: string): Promise<string | undefined> {
    if (this.#routed.has(sourceTopic)) return this.#routed.get(sourceTopic);
    const pipeline = await this.#openPipeline();
    const { record, isEvent } = await pipeline.probe(withRecordDefaults({ topic: sourceTopic, value: null }));
    if (!isEvent) this.#add(sourceTopic, record.topic);
    this.#routed.set(sourceTopic, isEvent ? undefined : record.topic);
    return this.#routed.get(sourceTopic);
  }

  async #learn(record: ConnectRecord, topic: string, kind: RowKind): Promise<void> {
    const pipeline = await this.#openPipeline();
    const { record: transformed, isEvent } = await pipeline.probe(record);
    const seen = this.#seen.get(record.topic) ?? { keySchemas: new WeakSet(), topics: new Set() };
    this.#seen.set(record.topic, seen);
    seen.topics.add(topic);
    if (kind !== 'delete') seen.keySchemas.add(record.keySchema ?? NO_KEY);
    if (isEvent) return;
    const hasTransforms = this.#attempt.resolved.steps.length > 0;
    const isRow = kind === 'row' && (!hasTransforms || (await keepsKeysApart((each) => pipeline.probe(each), record, transformed.key)));
    const table = this.#add(record.topic, topic);
    if (kind === 'delete') return;
    table.hasRows ||= isRow;
    table.hasChanges ||= !isRow;
    table.namesTables &&= hasTransforms && namesTable(transformed.key, record.topic);
  }

  #add(sourceTopic: string, topic: string): TableTopic {
    const table = this.topics.get(topic) ?? { sources: new Set(), hasRows: false, hasChanges: false, namesTables: true, isChanged: true };
    this.topics.set(topic, table);
    table.sources.add(sourceTopic);
    table.isChanged = true;
    return table;
  }
}
