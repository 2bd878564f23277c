/** `flotilla produce`: streams each line of stdin as a record, and exits when all are acknowledged. */

import { addAbortSignal } from 'node:stream';
import type { ProducerOptions } from '../../client/index.ts';
import { withLineFeeds } from '../../platform/line-feeds.ts';
import type { CompressionName, RecordHeader } from '../../record/types.ts';
import { Failure, UsageError } from '../failures.ts';
import { recodeToUtf8 } from '../files/text.ts';
import { byteSize, count, seconds } from '../output/format.ts';
import { Progress } from '../output/progress.ts';
import { buffer, type RecordEncoding } from '../records/base64.ts';
import { lineParser, type RecordFormat } from '../records/formats.ts';
import { closeAfterInterrupt } from '../records/interruption.ts';
import type { LineRecord } from '../records/json.ts';
import { lineChunks, MAX_JSON_LINE_BYTES, MAX_LINE_BYTES } from '../records/lines.ts';
import { RecordSender } from '../records/sender.ts';
import { fetchTopicLimits } from '../records/topic-limits.ts';
import { type EncodingOptions, recordEncoder } from '../schemas/encoding.ts';
import type { Session } from '../session.ts';

export interface ProduceOptions extends EncodingOptions {
  /** Default: 'value', or 'key-value' if there is a separator. */
  readonly format?: RecordFormat;
  readonly keySeparator?: string;
  readonly nullMarker?: string;
  readonly header?: readonly [string, string][];
  readonly partition?: number;
  readonly keepPartitions?: boolean;
  readonly acks: ProducerOptions['acks'];
  readonly compression: CompressionName | 'auto';
  readonly encoding: RecordEncoding;
}

/** Parses one line of input into a record. Returns undefined if the line has none. */
type ToRecord = (line: Uint8Array) => LineRecord | undefined;

export async function produce(session: Session, topic: string, options: ProduceOptions): Promise<void> {
  const parse = recordParser(session, options);
  const started = performance.now();
  await using client = await session.connect();
  const { partitions } = await client.admin.describeTopic(topic, session.call);
  const limits = await fetchTopicLimits(client.admin, topic, partitions.length, session.call);
  const isEncoded = (options.schema ?? options.keySchema ?? options.valueFormat ?? options.keyFormat) !== undefined;
  const toRecord = isEncoded ? encoding(parse, await recordEncoder(session, client.admin.schemas, topic, options)) : parse;
  await using producer = client.producer({ acks: options.acks, compression: options.compression });
  using _interrupt = closeAfterInterrupt(producer, session.signal);
  const sender = new RecordSender(producer, topic, limits);
  const progress = new Progress(session.streams, 'acknowledged', () => sender.acknowledged);
  const lines = await sendLines(session, sender, toRecord, options.format === 'json' ? MAX_JSON_LINE_BYTES : MAX_LINE_BYTES).finally(() =>
    progress.end(),
  );
  const elapsed = performance.now() - started;
  if (sender.error !== undefined) throw sender.error;
  if (session.signal.aborted)
    throw new Failure(
      `Stopped after ${count(sender.acknowledged, 'acknowledged record')}, before the end of the input. The next line is line ${lines + 1}.`,
    );
  if (session.json) {
    await session.out.json({ topic, acknowledged: sender.acknowledged, bytes: sender.bytes, seconds: elapsed / 1000 });
  } else {
    session.note(`${count(sender.acknowledged, 'record')} acknowledged (${byteSize(sender.bytes)} in ${seconds(elapsed)})`);
  }
}

/** Combines a line parser with an encoder. It skips blank lines, because they are not JSON. */
function encoding(parse: ToRecord, encode: (record: LineRecord) => LineRecord): ToRecord {
  return (line) => {
    const record = line.every((byte) => byte === 0x20 || byte === 0x09) ? undefined : parse(line);
    return record && encode(record);
  };
}

/** Returns the parts of a record that are read as JSON, and encoded with a schema or as a number. */
function jsonPartsOf(
  { schema, keySchema, keyFormat, valueFormat, message, form, encoding }: ProduceOptions,
  format: RecordFormat,
): string[] {
  const parts = [...((keySchema ?? keyFormat) === undefined ? [] : ['key']), ...((schema ?? valueFormat) === undefined ? [] : ['value'])];
  if ((keySchema && keyFormat) || (schema && valueFormat))
    throw new UsageError('Give a key or a value either a schema or a number format.');
  if (parts.length > 0 && encoding === 'base64') throw new UsageError('A schema needs JSON input. Leave out --encoding base64.');
  if (parts[0] === 'key' && format === 'value')
    throw new UsageError(`--key-${keySchema ? 'schema' : 'format'} needs lines with keys. Use --format key-value or json.`);
  if (message !== undefined && schema === undefined) throw new UsageError('--message requires --schema.');
  if (form !== undefined && (schema ?? keySchema) === undefined) throw new UsageError('--form requires --schema or --key-schema.');
  return parts;
}

/** Resolves with the number of lines sent, once all of them have been acknowledged or have failed. */
async function sendLines(session: Session, sender: RecordSender, toRecord: ToRecord, maxLineBytes: number): Promise<number> {
  const { signal, streams } = session;
  // Let the signal end the read, because a terminal or a pipe may never send more input.
  addAbortSignal(signal, streams.stdin);
  if (streams.stdin.isTTY === true)
    session.note(
      `Each line that you type is sent as a record. Press ${process.platform === 'win32' ? 'Ctrl-Z and Enter' : 'Ctrl-D'} to finish.`,
    );
  let line = 0;
  try {
    for await (const lines of lineChunks(withLineFeeds(recodeToUtf8(streams.stdin)), maxLineBytes)) {
      for (const text of lines) {
        if (signal.aborted || sender.failed) break;
        const record = toRecord(text);
        line++;
        if (record !== undefined) await sender.send(record, line);
      }
      if (signal.aborted || sender.failed) break;
    }
  } catch (error) {
    if (!signal.aborted) sender.refuse(line + 1, error);
  }
  await sender.settled();
  return line;
}

/** Returns a parser that turns a line into a record, or undefined if the line has none. It throws {@link Failure} for an invalid line. */
function recordParser(session: Session, options: ProduceOptions): ToRecord {
  const { keySeparator, nullMarker, partition, keepPartitions = false, encoding } = options;
  const format = options.format ?? (keySeparator === undefined ? 'value' : 'key-value');
  if (format !== 'key-value' && keySeparator !== undefined)
    throw new UsageError(`--key-separator requires --format key-value, not ${format}.`);
  if (format !== 'json' && keepPartitions)
    throw new UsageError('--keep-partitions requires --format json, because the other formats have no partition.');
  if (format === 'json' && nullMarker !== undefined)
    throw new UsageError('--null-marker cannot be used with --format json. Write null in the JSON instead.');
  if (partition !== undefined && keepPartitions) throw new UsageError('Give --partition or --keep-partitions, not both.');
  const headers: readonly RecordHeader[] = (options.header ?? []).map(([key, value]) => ({ key, value: Buffer.from(value) }));
  const parse = lineParser({
    format,
    encoding,
    nullMarker,
    keySeparator: keySeparator ?? '\t',
    jsonParts: jsonPartsOf(options, format),
    form: options.form,
    keepPartitions: keepPartitions || partition !== undefined,
  });
  let line = 0;
  let doubt: string | undefined;
  return (text) => {
    line++;
    // With a schema, a suspicious line is rejected anyway, so no warning is needed.
    if (format !== 'json' && options.schema === undefined && doubt === undefined) {
      doubt = lineWarning(text);
      if (doubt !== undefined) session.note(`Line ${line} ${doubt}`);
    }
    const record = parse(text);
    if (record === undefined || (headers.length === 0 && partition === undefined)) return record;
    return { ...record, headers: [...(record.headers ?? []), ...headers], ...(partition !== undefined && { partition }) };
  };
}

const MARK = Buffer.from('\ufeff');
const JSON_START = Buffer.from('{"topic":"');

/** Returns a warning if the line is probably not what the user meant to send. Lines are always sent unchanged. */
function lineWarning(text: Uint8Array): string | undefined {
  if (MARK.equals(text.subarray(0, MARK.length)))
    return 'begins with a byte order mark, perhaps because files were concatenated. The mark is sent as part of the record.';
  if (!JSON_START.equals(text.subarray(0, JSON_START.length)) || !buffer(text).includes('"offset":')) return undefined;
  return 'looks like the output of `consume --format json`. The whole line is sent as a value. Use `produce --format json` to send the record that it describes.';
}
