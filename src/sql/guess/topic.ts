/** The formats and columns that one statement has inferred from the records of a topic that no CREATE statement declares. */
import { columnsIn, type Source, type SourceColumn } from '../catalog/source.ts';
import { writerIn } from '../catalog/view-records.ts';
import type { UnknownName } from '../errors.ts';
import { BARE_NAMES } from '../formats/infer-columns.ts';
import { type InferredTopic, inferTopic, keyNameBeside } from '../formats/infer-topic.ts';
import { type FieldOwner, JsonColumns, type NameUsage } from '../formats/json-columns.ts';
import type { StatementContext, Topics } from '../statements/context.ts';
import { arrayOf, type Column, type SqlType, STRING, structOf } from '../types.ts';
import { type CapturedTable, findCapturedTable, hasColumn } from './captured-table.ts';

/** The average record size that a search for fields allows. A search of N records also stops after N times this many bytes. */
const BYTES_PER_RECORD = 512;
/** How many more records are read after a field is found, to determine its type. */
const TYPE_RECORDS = 1_000;

/** The fields by which a query shows that it is written for change events, even if their topic is still empty. */
const EVENT_FIELDS = ['BEFORE', 'AFTER', 'OP'];

/** How a statement may read an undeclared topic. */
export interface GuessOptions {
  /** For CREATE OR REPLACE, the source as the old query read it. Its columns keep their positions and types, for the query's state. */
  readonly earlier?: Source | undefined;
  /** False if the statement reads a topic that holds a table as the stream of that table's changes. */
  readonly prefersRows: boolean;
}

/** What the sample of a topic has shown. */
interface SampleFindings {
  readonly inferred: InferredTopic;
  readonly captured: CapturedTable | undefined;
  readonly isEmpty: boolean;
  /** See `Guess.refusesChangeEvents`. */
  readonly refusesChangeEvents: boolean;
  /** True if a materialized view has written the topic, and the statement reads it as that view's rows. */
  readonly isViewTable: boolean;
}

/**
 * The guessed schema of one undeclared topic while a statement is planned. It starts from a sample, and grows with each `search`. `source`
 * gives its current state, so a plan made before a search is out of date after it.
 */
export class GuessedTopic {
  readonly name: string;
  /** The table whose change events the topic holds, if it does. */
  readonly captured: CapturedTable | undefined;
  /** True if the sample has found no value. */
  readonly isEmpty: boolean;
  /** If true, the topic gets a key column even if no sampled record has a key. Set when the query names the key. */
  isKeyNamed = false;
  /** Whether the latest search stopped before the end of the topic. */
  isSearchCut = false;
  readonly #inferred: InferredTopic;
  readonly #refusesChangeEvents: boolean;
  readonly #isViewTable: boolean;
  readonly #usage: NameUsage;
  readonly #topics: Topics;
  readonly #earlier: Source | undefined;
  #json: JsonColumns | undefined;
  /** The largest record limit of any earlier search that was not ended early. A search with no higher limit is skipped. */
  #searched = 0;

  /** Samples the topic and infers its columns. */
  static async open(topic: string, usage: NameUsage, { topics, signal }: StatementContext, options: GuessOptions): Promise<GuessedTopic> {
    const { earlier, prefersRows } = options;
    const records = await topics.sample(topic);
    const sample = { topic, keys: records.map(({ key }) => key), values: records.map(({ value }) => value) };
    const inferred = await inferTopic(sample, topics.registry, signal, usage.names);
    const captured = await findCapturedTable(sample, inferred, usage, topics.registry, signal);
    const isEmpty = sample.values.every((value) => value === null);
    const meansEvents = EVENT_FIELDS.some((name) => usage.names.has(name)) || (usage.hasStar && !prefersRows);
    const refusesChangeEvents = isEmpty && captured === undefined && !meansEvents;
    const isFromView = !isEmpty && records.every(({ key, headers = [] }) => key !== null && writerIn(headers) !== undefined);
    const isViewTable = isFromView && prefersRows && earlier?.kind !== 'STREAM';
    return new GuessedTopic({ inferred, captured, isEmpty, refusesChangeEvents, isViewTable }, usage, topics, earlier);
  }

  private constructor(findings: SampleFindings, usage: NameUsage, topics: Topics, earlier: Source | undefined) {
    const { inferred } = findings;
    this.name = inferred.value.topic;
    this.captured = findings.captured;
    this.isEmpty = findings.isEmpty;
    this.#isViewTable = findings.isViewTable;
    this.#inferred = inferred;
    this.#refusesChangeEvents = findings.refusesChangeEvents;
    this.#usage = usage;
    this.#topics = topics;
    this.#earlier = inferred.survey !== undefined && earlier?.value.format.name === 'JSON' ? earlier : undefined;
    this.refresh();
  }

  /** The guessed columns, or undefined if the records are not plain JSON. */
  get json(): JsonColumns | undefined {
    return this.#json;
  }

  /** Infers the columns again. Call it after a field was added to or removed from the summary of the sampled records. */
  refresh(): void {
    const { survey } = this.#inferred;
    this.#json = survey && new JsonColumns(survey.root, this.#usage);
  }

  /**
   * Returns the sampled JSON object in which an unknown name was looked up: the record itself, or a nested object. Undefined if it is not
   * of this topic.
   */
  ownerOf({ struct, spelling }: UnknownName): FieldOwner | undefined {
    // No change event will ever have a column of the table at its top level.
    if (struct === undefined && this.captured !== undefined && hasColumn(this.captured, spelling)) return undefined;
    const { survey } = this.#inferred;
    return struct === undefined ? survey && { shape: survey.root, isOpen: true } : this.#json?.owners.get(struct);
  }

  /** Learns the fields of up to `limit` records from the topic's start. The search ends soon after `isFound` returns true. */
  async search(limit: number, isFound?: () => boolean): Promise<void> {
    const { survey } = this.#inferred;
    if (survey === undefined || limit <= this.#searched) return;
    let count = 0;
    let bytes = 0;
    let end = limit;
    for await (const records of this.#topics.scan(this.name)) {
      for (const { value } of records) {
        if (value !== null) survey.add(value);
        bytes += value?.length ?? 0;
      }
      count += records.length;
      if (isFound?.()) end = Math.min(end, count + TYPE_RECORDS);
      this.isSearchCut = count >= end || bytes >= limit * BYTES_PER_RECORD;
      if (this.isSearchCut) break;
    }
    if (end === limit) this.#searched = limit;
    this.refresh();
  }

  /** Returns the stream that the topic stands for, or the table if a view has written it. */
  source(name: string): Source {
    const stream = this.#stream(name);
    if (!this.#isViewTable) return stream;
    const values = columnsIn(stream, 'value');
    const key: SourceColumn = { name: keyNameBeside(values), type: STRING, role: 'key', isHidden: true };
    return { ...stream, kind: 'TABLE', columns: [key, ...values], key: { format: { name: 'KAFKA' }, isWrapped: false } };
  }

  #stream(name: string): Source {
    const { key, value, survey } = this.#inferred;
    const { names, whole, hasStar, groupedAliases } = this.#usage;
    const earlier = this.#earlier;
    const fresh = this.#json?.columns ?? [];
    const fields = earlier === undefined ? fresh : this.#extended(columnsIn(earlier, 'value'), fresh, hasStar);
    const isJson = survey !== undefined && fields.length > 0 && (value.isWrapped || !names.has(BARE_NAMES.value));
    const values = isJson ? fields : value.columns;
    const keyType = (earlier === undefined ? key.columns : columnsIn(earlier, 'key'))[0]?.type ?? (this.isKeyNamed ? STRING : undefined);
    const keys: SourceColumn[] = keyType === undefined ? [] : [{ name: keyNameBeside(values), type: keyType, role: 'key' }];
    const stillUnseen =
      earlier?.guess?.unseen.filter((path) =>
        path
          .toUpperCase()
          .split('.')
          .every((part) => names.has(part)),
      ) ?? [];
    const unseen = [...stillUnseen, ...(this.#json?.unseen ?? [])];
    const aliases = groupedAliases.filter((alias) => !values.some((column) => column.name.toUpperCase() === alias));
    return {
      name,
      kind: 'STREAM',
      topic: this.name,
      columns: [...keys, ...values.map((column): SourceColumn => ({ ...column, role: 'value' }))],
      statement: '',
      key: earlier?.key ?? { format: key.format, isWrapped: key.isWrapped },
      value: earlier?.value ?? { format: isJson ? survey.format : value.format, isWrapped: isJson || value.isWrapped },
      guess: {
        names: [...names],
        partial: [...names].filter((each) => !whole.has(each)),
        hasStar,
        unseen,
        ...(aliases.length > 0 && { aliases }),
        ...(this.isEmpty && { wasEmpty: true }),
        ...(this.#refusesChangeEvents && { refusesChangeEvents: true }),
      },
    };
  }

  /**
   * Returns the `old` fields, followed by those newly inferred (`fresh`) fields that the query uses. With `takesAll`, all new fields are
   * added.
   */
  #extended(old: readonly Column[], fresh: readonly Column[], takesAll: boolean): Column[] {
    const isSame = (one: Column, other: Column) => one.name === other.name || one.spelling === other.spelling;
    const kept = old.map((field) => ({ ...field, type: this.#extendedType(field.type, fresh.find((each) => isSame(field, each))?.type) }));
    const used = fresh.filter(({ name }) => takesAll || this.#usage.names.has(name.toUpperCase()));
    return [...kept, ...used.filter((field) => !old.some((each) => isSame(each, field)))];
  }

  #extendedType(old: SqlType, fresh: SqlType | undefined): SqlType {
    if (old.kind === 'ARRAY' && fresh?.kind === 'ARRAY') return arrayOf(this.#extendedType(old.element, fresh.element));
    if (old.kind !== 'STRUCT' || fresh?.kind !== 'STRUCT') return old;
    const type = structOf(this.#extended(old.fields, fresh.fields, false));
    const { owners } = this.#json as JsonColumns;
    owners.set(type.fields, owners.get(fresh.fields) as FieldOwner);
    return type;
  }
}
