/** Runs one record through the converters and the transforms. For speed, it stays synchronous unless one of them returns a promise. */
import { sentenceOf } from '../../base/errors.ts';
import type { PrefixedText } from '../../base/packed-records.ts';
import type { RecordToSend, Record as StoredRecord } from '../../client/index.ts';
import { JSON_NULLS_HEADER } from '../../contracts/json-nulls.ts';
import { COLUMNS_HEADER } from '../../contracts/sql-state.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import { ConnectorError, DataError, isOutage } from '../api/errors.ts';
import type { Converter, ConverterContext, Transform, TransformContext } from '../api/plugin.ts';
import type { ConnectRecord, Data, Header, SinkRecord, SourceRecord } from '../api/record.ts';
import type { ProbeResult } from '../api/resync.ts';
import { safeCauseOf, withSafeCause } from '../api/safe-cause.ts';
import { classOf } from '../config/plugins.ts';
import type { ConverterPart, ResolvedConfig } from '../config/resolve.ts';
import { isStruct } from '../converters/fit.ts';
import { converters as builtIn } from '../converters/index.ts';
import { JsonConverter } from '../converters/json/converter.ts';
import { DECIMALS_HEADER, formatScales, restoreDecimals, ScalesParser } from '../converters/json/decimal-scales.ts';
import { ViewRowReader } from '../converters/json/view-columns.ts';
import { type Attempt, bindSystem, isOutdated, waitOut } from './attempt.ts';
import { isFaultOfRecord } from './blame.ts';
import { trackingKeys } from './rekeying.ts';

/** A stage at which a record can fail. `stage` has Kafka Connect's names, for the headers of a dead letter. */
export interface PipelineStage {
  readonly stage: 'KEY_CONVERTER' | 'VALUE_CONVERTER' | 'HEADER_CONVERTER' | 'TRANSFORMATION' | 'TASK_PUT' | 'KAFKA_PRODUCE';
  readonly className: string;
  /** The stage's name for messages, such as `The value converter`. */
  readonly title: string;
}

/** A record's error, with the stage that threw it. */
export interface RecordFailure extends PipelineStage {
  readonly error: unknown;
  /** Whether the record is skipped whatever `errors.tolerance` says. */
  readonly isTolerated?: boolean;
}

type SerializedData = Uint8Array | string | null;

/** A source's record after conversion, ready for the producer. */
export interface SerializedRecord extends Pick<RecordToSend, 'partition' | 'timestamp'> {
  readonly topic: string;
  readonly key: SerializedData | PrefixedText;
  readonly value: SerializedData | PrefixedText;
  readonly headers: readonly { readonly key: string; readonly value: SerializedData }[];
}

/** A transform with its predicate. */
interface Step {
  readonly apply: Transform;
  readonly stage: PipelineStage;
  /** Whether the step would turn this record into an event. See `TransformDefinition.makesEvents`. */
  makesEvent(record: ConnectRecord): boolean;
}

/** Where transforms report warnings, and the data that they leave out. */
type TransformReporter = Omit<TransformContext, 'clock'>;

/** Reports nothing. It is for made-up records, and for records that are read again, whose warnings and losses are known. */
export const SILENT: TransformReporter = { warn() {}, reportLoss() {} };

type MaybePromise<Result> = Result | Promise<Result>;
const NO_HEADERS: readonly never[] = Object.freeze([]);

/**
 * One task's converters and transforms. It remembers the stage that ran last, to attribute an error to it. So a caller must finish one
 * record, including {@link recover}, before it starts the next. Only {@link readEarly} may run in between.
 */
export class Pipeline {
  /** Whether {@link readEarly} may be called. True only for built-in converters, because a user's may rely on seeing each record once. */
  readonly canReadEarly: boolean;
  readonly #attempt: Attempt;
  readonly #converters: Readonly<Record<ConverterPart, Converter>>;
  readonly #stages: Readonly<Record<ConverterPart, PipelineStage>>;
  readonly #steps: readonly Step[];
  /** Present for a sink that keeps a table, which must not store a decimal as base64. */
  readonly #scales: ScalesParser | undefined;
  readonly #viewRows: ViewRowReader | undefined;
  /** The stage that is running. */
  #stage: PipelineStage;
  /** Caches the last converted headers if they are frozen, because some sources give every record the same ones. */
  #constant: { readonly topic: string; readonly given: readonly Header[]; readonly written: SerializedRecord['headers'] } | undefined;

  private constructor(attempt: Attempt, converters: Readonly<Record<ConverterPart, Converter>>, { warn, reportLoss }: TransformReporter) {
    const { resolved, environment: clock } = attempt;
    const stageOf = (part: ConverterPart) => ({
      stage: `${part.toUpperCase()}_CONVERTER` as PipelineStage['stage'],
      className: classOf(resolved.converters[part].plugin),
      title: `The ${part} converter`,
    });
    this.canReadEarly = Object.values(resolved.converters).every(({ plugin }) => builtIn.includes(plugin));
    this.#attempt = attempt;
    this.#converters = converters;
    this.#stages = { key: stageOf('key'), value: stageOf('value'), header: stageOf('header') };
    const isForTables = keepsTables(resolved.plugin);
    this.#scales = isForTables ? new ScalesParser() : undefined;
    const storesJson = resolved.plugin.kind === 'sink' && resolved.plugin.storesJson === true;
    this.#viewRows = isForTables && !storesJson ? new ViewRowReader() : undefined;
    this.#stage = this.#stages.value;
    this.#steps = resolved.steps.map(({ plugin, config, alias, predicate, negate }) => {
      const transform = plugin.create(config, { clock, warn, reportLoss });
      const matches = predicate?.plugin.create(predicate.config);
      const apply: Transform = matches === undefined ? transform : (record) => (matches(record) === negate ? record : transform(record));
      const makesEvent = (record: ConnectRecord) => plugin.makesEvents === true && matches?.(record) !== negate;
      const stage = { stage: 'TRANSFORMATION', className: classOf(plugin), title: `The transform ${alias}` } as const;
      return { apply: isForTables ? trackingKeys(apply) : apply, makesEvent, stage };
    });
  }

  static async open(attempt: Attempt, reporter: TransformReporter): Promise<Pipeline> {
    const create = (part: ConverterPart) => {
      const { plugin, config } = attempt.resolved.converters[part];
      return plugin.create(config, createConverterContext(attempt, part));
    };
    return new Pipeline(attempt, { key: await create('key'), value: await create('value'), header: await create('header') }, reporter);
  }

  /** Transforms and serializes a source's record. Returns null if a transform drops it. Pass any error to {@link recover}. */
  toBytes(given: ConnectRecord): MaybePromise<SerializedRecord | null> {
    const record = this.#transform(given, 0);
    return record instanceof Promise ? record.then((each) => each && this.#write(each)) : record && this.#write(record);
  }

  /** Deserializes and transforms a sink's record. Returns null if a transform drops it. Pass any error to {@link recover}. */
  fromBytes(topic: string, partition: number, stored: StoredRecord): MaybePromise<SinkRecord | null> {
    this.#stage = this.#stages.key;
    const key = this.#converters.key.read(topic, stored.key, stored.headers);
    if (key instanceof Promise) return key.then((each) => this.#readValue(topic, partition, stored, each));
    return this.#readValue(topic, partition, stored, key);
  }

  /**
   * Deserializes a sink's record ahead of time, without the transforms, and leaves {@link stage} as it is. The caller then passes the
   * result to {@link transformed}. Returns undefined if a converter would have to wait. In that case, or after an error, use
   * {@link fromBytes} for the record.
   */
  readEarly(topic: string, partition: number, stored: StoredRecord): SinkRecord | undefined {
    const key = atOnce(this.#converters.key.read(topic, stored.key, stored.headers));
    const value = key && atOnce(this.#converters.value.read(topic, stored.value, stored.headers));
    if (key === undefined || value === undefined) return undefined;
    if (stored.headers.length === 0) return sinkRecordOf(topic, partition, stored, key, value, NO_HEADERS);
    const headers: Header[] = [];
    for (const header of headersForSink(stored)) {
      const data = atOnce(this.#converters.header.read(topic, header.value));
      if (data === undefined) return undefined;
      headers.push({ key: header.key, ...data });
    }
    return this.#withTypes(sinkRecordOf(topic, partition, stored, key, value, headers), stored);
  }

  /** Applies the transforms to a deserialized record. This is the second half of {@link fromBytes}. */
  transformed(read: SinkRecord): MaybePromise<SinkRecord | null> {
    if (this.#steps.length === 0) return read;
    const record = this.#transform(read, 0);
    return record instanceof Promise ? record.then((each) => withOrigin(each, read)) : withOrigin(record, read);
  }

  /** See `ResyncSupport.probe`. */
  async probe(given: ConnectRecord): Promise<ProbeResult> {
    let record = given;
    let isDropped = false;
    let isEvent = false;
    for (const { apply, makesEvent } of this.#steps) {
      try {
        isEvent ||= makesEvent(record);
        const next = checkTransformResult(await apply(record));
        isDropped ||= next === null;
        record = next ?? record;
      } catch (error) {
        // Other errors are expected, because a made-up record lacks the fields that a transform may need.
        if (isOutage(error)) throw error;
      }
    }
    return { record, isDropped, isEvent };
  }

  converterOf(part: ConverterPart): Converter {
    return this.#converters[part];
  }

  /** The stage that ran last. */
  get stage(): PipelineStage {
    return this.#stage;
  }

  /**
   * Handles an error from a converter or a transform. If it is an outage, it retries `again` for up to `errors.retry.timeout`. Returns the
   * result of `again`, or the failure if the record itself is bad.
   * @throws an error that is not the record's fault
   */
  async recover<Result>(first: unknown, again: () => MaybePromise<Result>): Promise<{ readonly result: Result } | RecordFailure> {
    const { environment, resolved, signal, progress } = this.#attempt;
    const timeoutMs = resolved.common['errors.retry.timeout'];
    const deadline = timeoutMs < 0 ? Number.POSITIVE_INFINITY : environment.monotonicMs() + timeoutMs;
    for (let error = first, failures = 0; ; failures++) {
      if (signal.aborted) throw error;
      if (!isOutage(error)) {
        if (isFaultOfRecord(error)) return { ...this.#stage, error };
        throw error;
      }
      if (environment.monotonicMs() >= deadline)
        throw new ConnectorError(
          `${this.#stage.title} has met an outage: ${sentenceOf(error)} To wait longer, raise errors.retry.timeout.`,
        );
      await waitOut(this.#attempt, error, failures);
      if (await isOutdated(this.#attempt)) throw error;
      try {
        const result = await again();
        progress.waiting = undefined;
        return { result };
      } catch (next) {
        error = next;
      }
    }
  }

  #transform(given: ConnectRecord | null, from: number): MaybePromise<ConnectRecord | null> {
    let record = given;
    for (let at = from; record !== null && at < this.#steps.length; at++) {
      const step = this.#steps[at] as Step;
      this.#stage = step.stage;
      const next = step.apply(record);
      if (next instanceof Promise) return next.then((each) => this.#transform(checkTransformResult(each), at + 1));
      record = checkTransformResult(next);
    }
    return record;
  }

  #write(record: ConnectRecord): MaybePromise<SerializedRecord> {
    const written = this.#writeKey(record);
    const { key, value } = this.#converters;
    const keySchema = omitsScales(key) ? record.keySchema : undefined;
    const valueSchema = omitsScales(value) ? record.valueSchema : undefined;
    const scales = formatScales(keySchema, valueSchema);
    if (scales === undefined) return written;
    const addHeader = (each: SerializedRecord) => ({ ...each, headers: [...each.headers, { key: DECIMALS_HEADER, value: scales }] });
    return written instanceof Promise ? written.then(addHeader) : addHeader(written);
  }

  #writeKey(record: ConnectRecord): MaybePromise<SerializedRecord> {
    this.#stage = this.#stages.key;
    const key = writeWith(this.#converters.key, record.topic, record.keySchema, record.key);
    return key instanceof Promise ? key.then((each) => this.#writeValue(record, each)) : this.#writeValue(record, key);
  }

  #writeValue(record: ConnectRecord, key: SerializedRecord['key']): MaybePromise<SerializedRecord> {
    const { topic, timestamp, partition } = record;
    this.#stage = this.#stages.value;
    const value = writeWith(this.#converters.value, topic, record.valueSchema, record.value);
    if (value instanceof Promise) return value.then((each) => this.#writeHeaders(record, key, each));
    return record.headers.length === 0
      ? { topic, key, value, headers: NO_HEADERS, timestamp, partition }
      : this.#writeHeaders(record, key, value);
  }

  #writeHeaders(
    { topic, timestamp, partition, headers }: ConnectRecord,
    key: SerializedRecord['key'],
    value: SerializedRecord['key'],
  ): MaybePromise<SerializedRecord> {
    if (this.#constant?.given === headers && this.#constant.topic === topic)
      return { topic, key, value, headers: this.#constant.written, timestamp, partition };
    this.#stage = this.#stages.header;
    const values = headers.map((header) => this.#converters.header.write(topic, header.schema, header.value));
    const finish = (all: readonly SerializedData[]) => {
      const written = headers.map((header, at) => ({ key: header.key, value: all[at] ?? null }));
      if (isConstant(headers)) this.#constant = { topic, given: headers, written: written.map(encodeHeader) };
      return { topic, key, value, headers: written, timestamp, partition };
    };
    return values.some((each) => each instanceof Promise) ? Promise.all(values).then(finish) : finish(values as SerializedData[]);
  }

  #readValue(topic: string, partition: number, stored: StoredRecord, key: Data): MaybePromise<SinkRecord | null> {
    this.#stage = this.#stages.value;
    const value = this.#converters.value.read(topic, stored.value, stored.headers);
    if (value instanceof Promise) return value.then((each) => this.#readHeaders(topic, partition, stored, key, each));
    return this.#readHeaders(topic, partition, stored, key, value);
  }

  #readHeaders(topic: string, partition: number, stored: StoredRecord, key: Data, value: Data): MaybePromise<SinkRecord | null> {
    if (stored.headers.length === 0) return this.transformed(sinkRecordOf(topic, partition, stored, key, value, NO_HEADERS));
    this.#stage = this.#stages.header;
    const storedHeaders = headersForSink(stored);
    const values = storedHeaders.map((header) => this.#converters.header.read(topic, header.value));
    const finish = (all: readonly Data[]) => {
      const headers = storedHeaders.map((header, at) => ({ key: header.key, ...(all[at] as Data) }));
      const record = sinkRecordOf(topic, partition, stored, key, value, headers);
      return this.transformed(this.#withTypes(record, stored));
    };
    return values.some((each) => each instanceof Promise) ? Promise.all(values).then(finish) : finish(values as Data[]);
  }

  /** Gives plain JSON the types that a view's or a source's header names, if the sink keeps a table. */
  #withTypes(record: SinkRecord, stored: StoredRecord): SinkRecord {
    const viewRows = this.#viewRows;
    const columns = viewRows && stored.headers.findLast(({ key }) => key === COLUMNS_HEADER)?.value;
    if (!viewRows || !columns || record.valueSchema !== undefined || !isStruct(record.value)) return this.#withDecimals(record, stored);
    const jsonNulls = stored.headers.findLast(({ key }) => key === JSON_NULLS_HEADER)?.value;
    const { schema, value } = viewRows.read(columns, record.value, jsonNulls);
    return { ...record, valueSchema: schema, value };
  }

  /** Turns the base64 text that the source's header names back into decimals. */
  #withDecimals(record: SinkRecord, stored: StoredRecord): SinkRecord {
    const header = this.#scales && stored.headers.findLast(isDecimalsHeader);
    if (this.#scales === undefined || header === undefined) return record;
    const scales = this.#scales.parse(header.value);
    const key = restoreDecimals({ schema: record.keySchema, value: record.key }, scales.key);
    const value = restoreDecimals({ schema: record.valueSchema, value: record.value }, scales.value);
    return { ...record, key: key.value, value: value.value };
  }
}

/** Whether a connector is a sink that keeps copies of tables. */
export function keepsTables(plugin: ResolvedConfig['plugin']): boolean {
  return plugin.kind === 'sink' && (plugin.keepsTables ?? 'sweep' in plugin);
}

function omitsScales(converter: Converter): boolean {
  return converter instanceof JsonConverter && converter.omitsScales;
}

function isDecimalsHeader({ key }: { readonly key: string }): boolean {
  return key === DECIMALS_HEADER;
}

function isTypesHeader({ key }: { readonly key: string }): boolean {
  return key === DECIMALS_HEADER || key === COLUMNS_HEADER || key === JSON_NULLS_HEADER;
}

/** Leaves out the headers that name types, which belong to the worker. */
function headersForSink({ headers }: StoredRecord): StoredRecord['headers'] {
  return headers.some(isTypesHeader) ? headers.filter((header) => !isTypesHeader(header)) : headers;
}

function sinkRecordOf(topic: string, partition: number, stored: StoredRecord, key: Data, value: Data, headers: readonly Header[]) {
  const { offset, timestamp } = stored;
  return {
    topic,
    partition,
    offset,
    timestamp,
    keySchema: key.schema,
    key: key.value,
    valueSchema: value.schema,
    value: value.value,
    headers,
    origin: { topic, partition, offset },
  };
}

/** Returns a result that is available synchronously. A promise is discarded, and gives undefined. */
function atOnce(data: MaybePromise<Data>): Data | undefined {
  return data instanceof Promise ? void data.catch(() => {}) : data;
}

function isConstant(headers: readonly Header[]): boolean {
  return Object.isFrozen(headers) && headers.every((header) => Object.isFrozen(header) && typeof header.value !== 'object');
}

/** Encodes a cached header's text as UTF-8 once, so that the producer does not do it for each record. */
function encodeHeader({ key, value }: SerializedRecord['headers'][number]): SerializedRecord['headers'][number] {
  return { key, value: typeof value === 'string' ? utf8Bytes(value) : value };
}

function writeWith(
  converter: Converter,
  topic: string,
  schema: Data['schema'],
  value: Data['value'],
): MaybePromise<SerializedRecord['key']> {
  return converter instanceof JsonConverter ? converter.writePrefixed(topic, schema, value) : converter.write(topic, schema, value);
}

/** Restores the origin, partition, offset and timestamp, which a user's transform may leave out when it builds a new record. */
function withOrigin(record: ConnectRecord | null, read: SinkRecord): SinkRecord | null {
  if (record === null || (record as SinkRecord).origin === read.origin) return record as SinkRecord | null;
  const { partition = read.partition, offset = read.offset, timestamp = read.timestamp } = record;
  return { ...record, partition, offset, timestamp, origin: read.origin };
}

function checkTransformResult(record: ConnectRecord | null): ConnectRecord | null {
  if (record === null || (typeof record?.topic === 'string' && Array.isArray(record.headers))) return record;
  throw new ConnectorError('A transform returned neither a record nor null. Return a copy, as in `{ ...record, value }`.');
}

function createConverterContext({ rights, system, signal }: Attempt, part: ConverterPart): ConverterContext {
  return { ...bindSystem(system, signal), part, registry: rights.registry(signal), signal };
}

/**
 * Applies `errors.tolerance` to a bad record. `place` says which record it is, and `advice` what else the user can do. `safe` has versions
 * of both that quote nothing from the other system, for users who may not see the records.
 * @throws DataError unless the record is to be skipped
 */
export function tolerate(
  { resolved, progress, log }: Attempt,
  { title, error, isTolerated }: RecordFailure,
  place: string,
  advice: string,
  safe = { place, advice },
): void {
  const message = `${title} failed for ${place}: ${sentenceOf(error)}`;
  if (resolved.common['errors.tolerance'] === 'none' && !isTolerated) {
    const failure = new DataError(`${message} ${advice}`, { cause: error });
    throw withSafeCause(failure, `${title} failed for ${safe.place}: ${safeCauseOf(error)} ${safe.advice}`);
  }
  if (!progress.hasLoggedSkip || resolved.common['errors.log.enable']) log.warn('connect.record-skipped', { reason: message });
  progress.hasLoggedSkip = true;
}

/** Describes why a record was skipped, for the counter of losses. `cause` is safe to show to anyone, and `detail` may quote the record. */
export function causeOf({ title, error }: RecordFailure): { readonly cause: string; readonly detail: string } {
  return { cause: `${title} failed: ${safeCauseOf(error)}`, detail: `${title} failed: ${sentenceOf(error)}` };
}

/** Fills in what a source may leave out of its record. */
export function withRecordDefaults({
  topic,
  partition,
  timestamp,
  keySchema,
  key = null,
  valueSchema,
  value,
  headers = NO_HEADERS,
}: SourceRecord): ConnectRecord {
  if (typeof topic !== 'string' || value === undefined)
    throw new ConnectorError('The source yielded a record without a `topic` or a `value`.');
  return { topic, partition, offset: undefined, timestamp, keySchema, key, valueSchema, value, headers };
}
