/** Shows one record before and after each transform. It stores no record, offset or schema, and never opens a sink. */

import { Rights } from '../../admin/rights.ts';
import { must } from '../../base/assert.ts';
import type { Environment, Logger } from '../../base/environment.ts';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import { JsonNumber } from '../../base/json/tree.ts';
import type { Client, Record as StoredRecord } from '../../client/index.ts';
import { Decimal } from '../../values/decimal.ts';
import { utf8Bytes } from '../../values/primitives.ts';
import type { SourceBatch, SourceDefinition } from '../api/connector.ts';
import { isOutage } from '../api/errors.ts';
import { defineTransform } from '../api/plugin.ts';
import type { ConnectRecord } from '../api/record.ts';
import type { RawConfig } from '../api/settings.ts';
import type { System } from '../api/system.ts';
import type { Caller } from '../cluster/definition.ts';
import { type ConfigSources, invalidConfig, type ResolvedConfig, resolveConfig, type TransformStep } from '../config/resolve.ts';
import { type Redact, redacting } from '../config/secrets.ts';
import { Guard } from '../grants/guard.ts';
import type { Permit } from '../grants/use.ts';
import { type Attempt, cleanUp, createContext } from './attempt.ts';
import { isFaultOfRecord } from './blame.ts';
import { throwWithAllMissingRights } from './flow-rights.ts';
import { Pipeline, withRecordDefaults } from './pipeline.ts';
import { Progress } from './progress.ts';
import { listSinkTopics } from './sink-topics.ts';
import { within } from './waits.ts';

/** Selects a record of a topic to preview. Without an offset, it selects the newest record. */
export interface RecordSelector {
  readonly topic: string;
  readonly partition?: number | undefined;
  readonly offset?: number | undefined;
}

/** A record that the user typed in. The key and the value are JSON, plain or in Connect's envelope. */
export interface GivenRecord {
  readonly topic: string;
  readonly key: string | null;
  readonly value: string | null;
  readonly headers: readonly { readonly key: string; readonly value: string | null }[];
}

/**
 * A request to preview a configuration's transforms. If neither `record` nor `from` is set, the record comes from a sink's topics or from
 * the source.
 */
export interface PreviewRequest {
  readonly config: RawConfig;
  readonly caller: Caller;
  readonly record?: GivenRecord | undefined;
  readonly from?: RecordSelector | undefined;
}

/** A record as the preview displays it. The texts are JSON, unless they are truncated (`isCut`) or a secret was hidden in them. */
export interface ShownRecord extends Pick<ConnectRecord, 'topic' | 'partition' | 'offset' | 'timestamp'> {
  readonly key: string;
  readonly value: string;
  readonly headers: string;
  readonly keySchema: string | undefined;
  readonly valueSchema: string | undefined;
  readonly isCut: boolean;
}

export interface PreviewStep {
  /** The transform's alias. Null in the first step, which has the record before all transforms. */
  readonly transform: string | null;
  /** Null if the step has dropped the record or has failed. It is then the last one. */
  readonly record: ShownRecord | null;
  readonly error?: string;
}

export interface Preview {
  readonly steps: readonly PreviewStep[];
  /** Why there is no record. `steps` is then empty. */
  readonly reason?: string;
}

/** What is needed to preview a connector's transforms: the installed plugins, a cluster client, and access to files and hosts. */
export interface PreviewPlatform extends ConfigSources {
  readonly client: Client;
  readonly environment: Environment;
  readonly log: Logger;
  readonly system: System;
}

const SOURCE_MS = 5_000;
const MAX_TRANSFORMS = 50;
const MAX_RECORD_BYTES = 1 << 20;
const MAX_TEXT = 20_000;
const MAX_TOPICS = 20;
/** How many offsets before the end the search for the newest record starts. The last ones may be markers or aborted records. */
const TAIL = 20;
const ELSE = 'Paste a record, or pick one from a topic.';
/** The supervisor of work that is no task, and so stores nothing. */
export const NO_SUPERVISOR = {
  report() {},
  isCurrent: async () => false,
  keepStale: async () => {},
  otherSources: async () => [],
  plan: async () => {},
  countLosses: async () => {},
  signals: async () => [],
};

/** The record that a preview starts from: bytes as a topic stores them, or a record that is already converted. */
type PreviewInput =
  { readonly topic: string; readonly partition: number; readonly stored: StoredRecord } | { readonly record: ConnectRecord };

/**
 * Runs a preview. It has no overall timeout, so `signal` must provide one.
 * @throws FlotillaError INVALID_CONFIG, INVALID_REQUEST, TOPIC_AUTHORIZATION_FAILED
 */
export async function preview(platform: PreviewPlatform, request: PreviewRequest, permit: Permit, signal: AbortSignal): Promise<Preview> {
  const { client, environment } = platform;
  const config = { ...request.config, name: request.config['name']?.trim() || 'preview' };
  const guard = new Guard(permit);
  const resolution = await resolveConfig(config, platform, guard.require);
  const { resolved: own, problems, redact } = resolution;
  if (own === undefined) throw invalidConfig(problems);
  if (own.steps.length > MAX_TRANSFORMS) throw new FlotillaError('INVALID_REQUEST', `A preview has at most ${MAX_TRANSFORMS} transforms.`);
  const converters = request.record === undefined ? own.converters : await jsonConverters(config, platform, guard);
  const attempt: Attempt = {
    client,
    environment,
    system: guard.systemFor(platform.system, resolution),
    redact,
    signal,
    stopping: signal,
    end() {},
    sessionTimeoutMs: 0,
    backlogBytes: 0,
    supervisor: { ...NO_SUPERVISOR, permit },
    reread: async () => attempt.resolved,
    resolved: { ...own, converters },
    job: { connector: config.name, config, owner: request.caller, task: undefined },
    log: redacting(platform.log, redact),
    rights: new Rights(platform, request.caller),
    progress: new Progress(environment, NO_SUPERVISOR),
  };
  try {
    const input = await findInput(attempt, request);
    return typeof input === 'string' ? { steps: [], reason: redact(input) } : { steps: await runSteps(attempt, input) };
  } catch (error) {
    const isOwn = error instanceof FlotillaError && (signal.aborted || error.code.endsWith('_AUTHORIZATION_FAILED'));
    throw new FlotillaError(isOwn ? error.code : 'INVALID_REQUEST', redact(sentenceOf(error)).slice(0, MAX_TEXT));
  } finally {
    attempt.progress.close();
  }
}

/** Resolves the default converters. A record that the user types in is JSON, even if the connector's converters are binary. */
async function jsonConverters(config: RawConfig, platform: PreviewPlatform, guard: Guard): Promise<ResolvedConfig['converters']> {
  const others = Object.entries(config).filter(([key]) => !/^(?:key|value|header)\.converter(?:\.|$)/.test(key));
  const { resolved, problems } = await resolveConfig(Object.fromEntries(others), { ...platform, defaults: undefined }, guard.require);
  if (resolved === undefined) throw invalidConfig(problems);
  return resolved.converters;
}

/** Returns a record, or why there is none. */
async function findInput(attempt: Attempt, { record, from }: PreviewRequest): Promise<PreviewInput | string> {
  const { plugin, sink } = attempt.resolved;
  if (record !== undefined) {
    const bytes = (text: string | null) => (text === null ? null : utf8Bytes(text));
    const headers = record.headers.map(({ key, value }) => ({ key, value: bytes(value) }));
    const timestamp = createContext(attempt).clock.wallMs();
    return {
      topic: record.topic,
      partition: 0,
      stored: { key: bytes(record.key), value: bytes(record.value), headers, offset: 0, timestamp },
    };
  }
  if (from !== undefined) return (await fromTopic(attempt, from)) ?? `The topic ${from.topic} has no such record.`;
  if (plugin.kind === 'source') return fromSource(attempt, plugin);
  const topics = await listSinkTopics(attempt, must(sink, "a sink's configuration"));
  for (const topic of topics.slice(0, MAX_TOPICS)) {
    const found = await fromTopic(attempt, { topic });
    if (found !== undefined) return found;
  }
  return `No record was found in the sink's topics. ${ELSE}`;
}

async function fromTopic(attempt: Attempt, { topic, partition: wanted, offset }: RecordSelector): Promise<PreviewInput | undefined> {
  const { client, rights, signal } = attempt;
  await rights.require('read', 'topic', topic, signal);
  const described = await client.admin.describeTopic(topic, { signal }).catch((error: unknown) => {
    const isMissing = error instanceof FlotillaError && error.code === 'UNKNOWN_TOPIC_OR_PARTITION';
    return isMissing ? undefined : throwWithAllMissingRights(attempt, error, () => ({ reads: [topic] }));
  });
  const partitions = [...(described?.partitions.keys() ?? [])].filter((each) => each === (wanted ?? each));
  if (partitions.length === 0) return undefined;
  const isolation = 'read_committed';
  const places = partitions.map((partition) => ({ topic, partition }));
  const offsetsAt = (at: 'beginning' | 'end') =>
    client.admin.listOffsets(
      places.map((place) => ({ ...place, at })),
      { signal, isolation },
    );
  const [starts, ends] = await Promise.all([offsetsAt('beginning'), offsetsAt('end')]);
  for (const [at, partition] of partitions.entries()) {
    const start = starts[at] ?? 0;
    const end = ends[at] ?? 0;
    const first = offset ?? Math.max(start, end - TAIL);
    if (first < start || first >= end) continue;
    const topics = [{ topic, partitions: [partition] }];
    await using consumer = client.consumer({ topics, from: { offset: first }, until: 'end', isolation, creditBytes: 1 << 20, signal });
    let stored: StoredRecord | undefined;
    for await (const each of consumer) {
      stored = each;
      if (offset !== undefined) break;
    }
    if (stored === undefined || stored.offset !== (offset ?? stored.offset)) continue;
    const contents = [stored.key, stored.value, ...stored.headers.map(({ value }) => value)];
    const bytes = contents.reduce((sum, part) => sum + (part?.length ?? 0), 0);
    if (bytes > MAX_RECORD_BYTES)
      throw new Error(`The record at offset ${stored.offset} of ${topic}-${partition} has more than 1 MiB. Pick another one.`);
    return { topic, partition, stored };
  }
  return undefined;
}

/** Whether a preview may read this source. Undefined if the configuration decides it, and is invalid. */
export function canPreviewSource(plugin: SourceDefinition, resolved: ResolvedConfig | undefined): boolean | undefined {
  return plugin.canPreview === undefined ? false : resolved && plugin.canPreview(resolved.config);
}

/** Reads the source's first record, as a task without stored offsets would. It acknowledges nothing. */
async function fromSource(attempt: Attempt, plugin: SourceDefinition): Promise<PreviewInput | string> {
  if (!canPreviewSource(plugin, attempt.resolved)) return `Reading from this source may change the other system. ${ELSE}`;
  let batches: AsyncIterator<SourceBatch> | undefined;
  const first = async (signal: AbortSignal): Promise<PreviewInput | string> => {
    const context = createContext({ ...attempt, signal });
    const [share] = (await plugin.tasks?.(context, 1)) ?? [{}];
    if (share === undefined) return `The source has nothing to read. ${ELSE}`;
    const reading = plugin.read({
      ...context,
      task: 0,
      share,
      offset: () => undefined,
      offsets: () => [],
      reportLag() {},
      reportSnapshots() {},
      signals: async () => [],
      pendingSignals: async () => [],
      destination: undefined,
      resyncs: undefined,
      retry: (work) => work(),
      decodeKafkaFetch: (fetched) => attempt.client.decodeKafkaFetch(fetched),
    });
    batches = reading[Symbol.asyncIterator]();
    for (let next = await batches.next(); !next.done; next = await batches.next()) {
      const [found] = next.value.records;
      if (found !== undefined) return { record: withRecordDefaults(found) };
      await context.sleep(1);
    }
    return `The source has no record. ${ELSE}`;
  };
  try {
    return await within(attempt.environment, SOURCE_MS, attempt.signal, first);
  } catch (error) {
    if (attempt.signal.aborted) throw error;
    const isLate = error instanceof FlotillaError && error.code === 'ABORTED';
    return `${isLate ? `The source gave no record within ${SOURCE_MS / 1_000} s.` : sentenceOf(error)} ${ELSE}`;
  } finally {
    await cleanUp(attempt, () => batches?.return?.());
  }
}

/**
 * Runs the record through the transforms, with an extra step before and after each that captures it. The last such step drops the record,
 * so that it never reaches a converter that would register a schema.
 */
async function runSteps(attempt: Attempt, input: PreviewInput): Promise<PreviewStep[]> {
  const { resolved, redact } = attempt;
  const aliases = [null, ...resolved.steps.map(({ alias }) => alias)];
  const seen: PreviewStep[] = [];
  const look = (record: ConnectRecord) => {
    seen.push({ transform: aliases[seen.length] ?? null, record: toShownRecord(record, redact) });
    return seen.length < aliases.length ? record : null;
  };
  const plugin = defineTransform({ name: 'preview', doc: 'Notes the record.', config: {}, create: () => look });
  const probe: TransformStep = { plugin, config: {}, alias: 'preview', predicate: undefined, negate: false };
  const steps = [probe, ...resolved.steps.flatMap((step) => [step, probe])];
  const pipeline = await Pipeline.open({ ...attempt, resolved: { ...resolved, steps } }, createContext(attempt));
  const last = () => ({ transform: aliases[seen.length] ?? null, record: null });
  try {
    await ('record' in input ? pipeline.toBytes(input.record) : pipeline.fromBytes(input.topic, input.partition, input.stored));
    return seen.length < aliases.length ? [...seen, last()] : seen;
  } catch (error) {
    if (attempt.signal.aborted || !(isOutage(error) || isFaultOfRecord(error))) throw error;
    const message = `${pipeline.stage.title} failed: ${sentenceOf(error)}`;
    return [...seen, { ...last(), error: redact(message).slice(0, MAX_TEXT) }];
  }
}

function toShownRecord(record: ConnectRecord, redact: Redact): ShownRecord {
  const { topic, partition, offset, timestamp, key, value, keySchema, valueSchema } = record;
  let isCut = false;
  // Secrets are hidden before truncation, which could otherwise leave a part of one visible.
  const limited = (given: string) => {
    const text = redact(given);
    isCut ||= text.length > MAX_TEXT;
    return text.slice(0, MAX_TEXT).toWellFormed();
  };
  const json = (given: unknown) => limited(JSON.stringify(given ?? null, readable));
  const texts = {
    topic: limited(topic),
    key: json(key),
    value: json(value),
    headers: json(record.headers.map((header) => ({ key: header.key, value: header.value }))),
    keySchema: keySchema && json(keySchema),
    valueSchema: valueSchema && json(valueSchema),
  };
  return { ...texts, partition, offset, timestamp, isCut };
}

/** Numbers keep their digits, bytes become base64, and a map whose keys are not all strings becomes a list of pairs. */
function readable(this: Readonly<Record<string, unknown>>, name: string, converted: unknown): unknown {
  const value = this[name];
  if (typeof value === 'bigint' || value instanceof Decimal) return new JsonNumber(String(value)).toJSON();
  if (typeof value === 'number' && !Number.isFinite(value)) return String(value);
  if (value instanceof Uint8Array) return value.toBase64();
  if (value instanceof Map) return [...value.keys()].every((key) => typeof key === 'string') ? Object.fromEntries(value) : [...value];
  return converted;
}
