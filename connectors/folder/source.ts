/**
 * Jeremy Custenborder's SpoolDir connectors. A file is read twice: first to check all of it, and then to store its records. So a bad file
 * leaves no record, and can be corrected and dropped again.
 */

import { createHash } from 'node:crypto';
import type { FileHandle } from 'node:fs/promises';
import { join } from 'node:path';
import {
  ConnectorError,
  type Data,
  DataError,
  defineSource,
  fileError,
  fileFormats,
  plainJson,
  type Schema,
  type SourceBatch,
  type SourceContext,
  type Struct,
} from 'flotilla/connect';
import { formatNames } from '../common/names.ts';
import { Folder, type InputFile, stampOf } from './folder.ts';
import { ImportedFiles, isMovedFileOffset } from './imported-files.ts';
import { describeLayout, hashFile, type ReadOptions, readRecords } from './records.ts';
import { parseSchema } from './schema.ts';
import { type Config, configProblems, SETTINGS } from './settings.ts';

/**
 * How much of one file has been written to the topic. This is the offset of the source partition `{ fileName }`, and it is deleted when the
 * file is moved away or deleted.
 */
type FileOffset = {
  /** The SHA-256 of the whole file. Another file of the same name starts from its beginning. */
  readonly hash: string;
  /** How many of the file's records have been written to the topic. */
  readonly records: number;
  /** The settings under which `records` was counted (see `describeLayout`). Set only while the file is stored in part. */
  readonly layout?: string;
  /** `stamp` and `ctimeMs` identify the file's version. They are set once all of its records are stored. */
  readonly stamp?: string;
  readonly ctimeMs?: number;
};

function isFileOffset({ fileName }: Struct, { hash, records }: Struct): boolean {
  return typeof fileName === 'string' && typeof hash === 'string' && Number.isSafeInteger(records);
}

/** The most files that are read before the task waits for their records to be stored, and then moves or deletes the files. */
const FILES_AT_ONCE = 100;
const spoolDir = (name: string) => `com.github.jcustenborder.kafka.connect.spooldir.SpoolDir${name}SourceConnector`;

export const folderSource = defineSource({
  name: 'folder-source',
  classes: ['Csv', 'Json', 'SchemaLessJson'].map(spoolDir),
  doc: 'Writes the records of each CSV, JSON or XML file that is dropped into a folder to a topic.',
  config: SETTINGS,
  guarantee: 'exactly-once',
  check: configProblems,
  validate: (context) => new Folder(context).check().then(() => []),
  // Claims the folder's files, because two connectors that remove the same files would each read only some of them.
  claims: ({ 'cleanup.policy': policy, 'input.path': path, 'input.file.pattern': pattern }) =>
    policy === 'NONE' ? [] : [{ key: 'input.path', what: `the files ${pattern ? `that match ${pattern} ` : ''}in ${join(path, '.')}` }],
  checkOffset: (partition, offset) =>
    isFileOffset(partition, offset) || isMovedFileOffset(partition, offset)
      ? undefined
      : "The partition needs a `fileName`, and the offset the file's SHA-256 as `hash` and a count of `records`.",
  async *read(context) {
    const { config, sleep } = context;
    try {
      await using imported = new ImportedFiles(context);
      const task = new FolderTask(context, imported, { config, formats: await fileFormats(), schema: parseSchema(config['value.schema']) });
      await task.folder.check();
      for (; ; await sleep(config['empty.poll.wait.ms'])) {
        const ready = await task.folder.ready();
        for (let at = 0; at < ready.length; at += FILES_AT_ONCE) yield* task.take(ready.slice(at, at + FILES_AT_ONCE));
        yield* imported.check();
        await task.warnOfUnreadFiles();
      }
    } catch (error) {
      throw fileError((error as NodeJS.ErrnoException).path ?? config['input.path'], error);
    }
  },
});

/**
 * Reads the files of one folder. Each file is checked, read into batches, and moved or deleted only after its records are stored. Its
 * offset tells a restarted task how many of its records to skip.
 */
class FolderTask {
  readonly folder: Folder;
  readonly #context: SourceContext<Config>;
  readonly #imported: ImportedFiles;
  readonly #readOptions: ReadOptions;
  readonly #keyFields: readonly string[];
  readonly #keySchemas = new WeakMap<Schema, Schema>();
  /** The offsets that have changed since the task started, by file name. Null marks a deleted offset that the context still returns. */
  readonly #offsets = new Map<string, FileOffset | null>();
  /** The names of the files of which only some records have been written to the topic. */
  readonly #unfinished = new Set<string>();
  #lastRefusal: { readonly name: string; readonly reason: string } | undefined;

  constructor(context: SourceContext<Config>, imported: ImportedFiles, options: ReadOptions) {
    const { 'key.schema': keySchema, 'key.fields': keyFields } = context.config;
    this.folder = new Folder(context);
    this.#context = context;
    this.#imported = imported;
    this.#readOptions = options;
    this.#keyFields = parseSchema(keySchema)?.fields?.map(({ name }) => name) ?? keyFields;
    for (const { partition, offset } of context.offsets())
      if ('fileName' in partition && offset['stamp'] === undefined) this.#unfinished.add(String(partition['fileName']));
  }

  async *take(arrivals: readonly InputFile[]): AsyncGenerator<SourceBatch> {
    const policy = this.#context.config['cleanup.policy'];
    let failure: unknown;
    try {
      for (const arrival of arrivals) if (!this.#isDone(arrival)) yield* this.#read(arrival);
    } catch (error) {
      failure = error;
    }
    const done = policy === 'NONE' ? [] : arrivals.filter((arrival) => this.#isDone(arrival));
    if (done.length > 0) yield* this.#untilStored();
    for (const arrival of done) yield* policy === 'MOVE' ? this.#move(arrival) : this.#delete(arrival);
    if (failure !== undefined) throw failure;
  }

  async *#move(arrival: InputFile): AsyncGenerator<SourceBatch> {
    const moved = await this.folder.move(arrival, 'finished.path');
    if (moved === undefined) return;
    const otherOffsets = this.#imported.addMoved(moved.path, moved.stats);
    yield { ...this.#createBatch(arrival, [], null), otherOffsets };
  }

  async *#delete(arrival: InputFile): AsyncGenerator<SourceBatch> {
    const deleted = await this.folder.delete(arrival);
    if (deleted === undefined) return;
    await this.#imported.addDeleted(arrival.name, deleted.file, deleted.stats);
    yield this.#createBatch(arrival, [], null);
  }

  /**
   * Warns of files that are unknown, missing or bad. The warnings are derived from the folders, so they survive a restart and end when the
   * user has fixed the files.
   */
  async warnOfUnreadFiles(): Promise<void> {
    const { config, warn } = this.#context;
    const { unknown, beingWritten } = this.folder;
    warn('open', beingWritten.length === 0 ? undefined : `Files are read once their writers close them: ${formatNames(beingWritten)}.`);
    const advice = 'Save them as CSV, JSON or XML, or set input.file.pattern.';
    warn('unknown', unknown.length === 0 ? undefined : `Files with an unknown ending are not read: ${formatNames(unknown)}. ${advice}`);
    const gone = [...this.#unfinished].filter((name) => !this.folder.has(name));
    warn(
      'gone',
      gone.length === 0
        ? undefined
        : `Files are stored in part, and are gone: ${formatNames(gone)}. Put them back, or remove their offsets.`,
    );
    if (config['halt.on.error']) return;
    const last = this.#lastRefusal;
    const bad = (await this.folder.refused()) ?? (last === undefined ? [] : [last.name]);
    const reason = last !== undefined && bad.includes(last.name) ? `${last.name}: ${last.reason}` : "The worker's log says why.";
    warn(
      'refused',
      bad.length === 0 ? undefined : `Bad files are in error.path: ${formatNames(bad)}. Correct them, and move them back. ${reason}`,
    );
  }

  /** Yields an empty batch, and waits until the worker has stored it and all batches before it. */
  async *#untilStored(): AsyncGenerator<SourceBatch> {
    const stored = Promise.withResolvers<void>();
    yield { records: [], onStored: stored.resolve };
    await this.#context.abortable(stored.promise);
  }

  async *#read(arrival: InputFile): AsyncGenerator<SourceBatch> {
    const { name, stamp, ctimeMs } = arrival;
    const layout = describeLayout(this.#context.config);
    const file = await this.folder.open(arrival);
    if (file === undefined) return;
    const { signal } = this.#context;
    // Close the file on abort too. A stuck worker does not ask for the next batch, so `finally` may run late or never.
    const close = () => file.close().catch(() => {});
    signal.addEventListener('abort', close, { once: true });
    const isUnchanged = async () => stampOf(await file.stat()) === stamp;
    try {
      const offset = this.#offsetOf(name);
      // Do not validate a finished file again if its content is the same, because it need not fit the current configuration.
      if (offset?.stamp !== undefined && offset.hash === (await hashFile(file, signal)))
        return yield this.#createBatch(arrival, [], { ...offset, stamp, ctimeMs });
      const hash = yield* this.#check(arrival, file);
      if (hash === undefined) return;
      const stored = offset?.hash === hash && (offset.layout ?? layout) === layout ? offset.records : 0;
      if (offset !== undefined && offset.hash !== hash && offset.stamp === undefined) this.#warnOfChange(name, offset);
      let records = 0;
      for await (const batch of readRecords(this.#readOptions, name, file)) {
        // Stop if the file has changed meanwhile, because a truncated file may end in half a record.
        if (!(await isUnchanged())) return;
        const fresh = batch.slice(Math.max(0, stored - records));
        records += batch.length;
        if (fresh.length > 0) yield this.#createBatch(arrival, fresh, { hash, records, layout });
      }
      if (await isUnchanged()) yield this.#createBatch(arrival, [], { hash, records, stamp, ctimeMs });
    } catch (error) {
      if (!(error instanceof DataError) || (await isUnchanged())) throw error;
    } finally {
      signal.removeEventListener('abort', close);
      await close();
    }
  }

  #warnOfChange(name: string, { hash, records }: FileOffset): void {
    const { log, warn } = this.#context;
    const advice = 'Give each file its own name, and rename it into the folder when it is complete.';
    log.warn('folder.file-changed', { file: name });
    warn('changed', `${name} changed after ${records} of its records were stored, so it was read again from its beginning. ${advice}`);
    this.#context.reportLoss({
      kind: 'lost',
      unit: 'gap',
      id: `changed ${name} ${hash}`,
      place: `${name}, after record ${records}`,
      cause: 'A file changed while it was stored in part, so the rest of its old content was not read.',
      remedy: advice,
      warning: 'changed',
    });
  }

  /**
   * Validates all records of a file, and moves a bad file to `error.path`. Returns the file's hash, or undefined if it is bad or has
   * changed.
   */
  async *#check(arrival: InputFile, file: FileHandle): AsyncGenerator<SourceBatch, string | undefined> {
    const { config, signal, log } = this.#context;
    const hash = createHash('sha256');
    let problem: DataError | undefined;
    let records = 0;
    try {
      for await (const batch of readRecords(this.#readOptions, arrival.name, file, (bytes) => hash.update(bytes))) {
        signal.throwIfAborted();
        for (const data of batch) this.#checkRecord(data, ++records);
      }
    } catch (error) {
      if (!(error instanceof DataError)) throw error;
      problem = error;
    }
    if (stampOf(await file.stat()) !== arrival.stamp) return undefined;
    if (problem === undefined) return hash.digest('hex');
    if (config['halt.on.error'])
      throw new ConnectorError(
        `${arrival.name}: ${problem.message} Correct or remove the file, and restart the task. Or set halt.on.error=false.`,
      );
    this.#context.reportLoss({
      kind: 'skipped',
      unit: 'file',
      id: `${arrival.name} ${arrival.stamp} ${arrival.ctimeMs}`,
      place: arrival.name,
      cause: 'A file is bad, so it was moved to error.path.',
      detail: `${arrival.name}: ${problem.message}`,
      remedy: 'Correct the file, and move it back.',
      warning: 'refused',
    });
    // Wait until the worker has stored the report of the skipped file, and only then move the file. Once the file is gone, a restarted task
    // would not report it.
    yield* this.#untilStored();
    if (!(await this.folder.move(arrival, 'error.path'))) return undefined;
    this.#lastRefusal = { name: arrival.name, reason: problem.message };
    log.warn('folder.file-refused', { file: arrival.name, reason: problem.message });
    return undefined;
  }

  #checkRecord(data: Data, number: number): void {
    const limit = this.#context.config['max.record.bytes'];
    const bytes = Buffer.byteLength(plainJson(data.schema, data.value));
    if (bytes > limit) throw new DataError(`Record ${number} has ${bytes} bytes, and max.record.bytes is ${limit}.`);
    this.#keyOf(data);
  }

  #createBatch({ name }: InputFile, all: readonly Data[], offset: FileOffset | null): SourceBatch {
    const partition = { fileName: name };
    if (offset === null && this.#context.offset(partition) === undefined) this.#offsets.delete(name);
    else this.#offsets.set(name, offset);
    if (offset !== null && offset.stamp === undefined) this.#unfinished.add(name);
    else this.#unfinished.delete(name);
    const { topic } = this.#context.config;
    const headers = Object.freeze([Object.freeze({ key: 'file.name', value: name })]);
    const timestamp = Math.floor(this.#context.clock.wallMs());
    const records = all.map((data) => ({ topic, timestamp, ...this.#keyOf(data), valueSchema: data.schema, value: data.value, headers }));
    return { records, partition, offset };
  }

  #keyOf({ schema, value }: Data): { key: Struct; keySchema: Schema | undefined } | undefined {
    if (this.#keyFields.length === 0) return undefined;
    const missing = this.#keyFields.find((name) => !Object.hasOwn(Object(value), name));
    if (missing !== undefined) throw new DataError(`A record lacks the key's field ${missing}.`);
    if (schema !== undefined && !this.#keySchemas.has(schema)) {
      const fields = this.#keyFields.flatMap((name) => schema.fields?.find((field) => field.name === name) ?? []);
      this.#keySchemas.set(schema, { type: 'struct', fields });
    }
    const key = Object.fromEntries(this.#keyFields.map((name) => [name, (value as Struct)[name] ?? null]));
    return { key, keySchema: schema && this.#keySchemas.get(schema) };
  }

  #isDone({ name, stamp, ctimeMs }: InputFile): boolean {
    const offset = this.#offsetOf(name);
    return offset?.stamp === stamp && offset.ctimeMs === ctimeMs;
  }

  #offsetOf(name: string): FileOffset | undefined {
    return this.#offsets.has(name)
      ? (this.#offsets.get(name) ?? undefined)
      : (this.#context.offset({ fileName: name }) as FileOffset | undefined);
  }
}
