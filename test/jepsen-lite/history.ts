/**
 * A history: what clients and nemeses did in one run, as NDJSON, written while it goes on. Times are milliseconds since the start of the run. Of each thing there is
 * one line, written when it has ended, so a run that was killed has a history, too. A workload with operations of its own adds them to {@link Operation}.
 */
import { closeSync, createReadStream, openSync, writeSync } from 'node:fs';

/** The first line: what it takes to repeat the run. */
export interface Head {
  readonly type: 'head';
  readonly command: string;
  readonly workload: string;
  readonly seed: number;
  readonly brokers: number;
  /** When it started, ISO 8601. */
  readonly started: string;
  readonly commit: string;
  /** By name: flotilla, node, and what else matters. */
  readonly versions: Readonly<Record<string, string>>;
  /** The machine in words: system, processor, cores, memory. */
  readonly host: string;
}

/** A call that had an answer, or is known to have none. Without times nothing is said about what came first. */
interface Span {
  readonly begun?: number;
  readonly ended?: number;
}

interface Sent extends Span {
  readonly type: 'send';
  readonly partition: number;
  /** Unique, best as `producer.count`, with a count that grows from send to send. Other values count in the order of their first appearance. */
  readonly value: string;
  readonly producer: number;
  /** Of a compacted topic. */
  readonly key?: string;
  /** It deletes the key; `value` is its name. */
  readonly tombstone?: boolean;
}

export type Send =
  /** Offset -1: acknowledged as a duplicate whose offset the broker no longer knows. */
  | (Sent & { readonly outcome: 'ok'; readonly offset: number })
  /** `fail`: certainly not written. `info`: nobody knows. */
  | (Sent & { readonly outcome: 'info' | 'fail' });

/** What one call of one consumer returned, in order. */
export interface Poll {
  readonly type: 'poll';
  readonly consumer: number;
  readonly partition: number;
  readonly records: readonly { readonly offset: number; readonly value: string }[];
  readonly at?: number;
}

/** The consumer moved its position: the next poll may start anywhere. */
export interface Assign {
  readonly type: 'assign';
  readonly consumer: number;
  readonly at?: number;
}

/** From `begun` to `done` the consumer reads all that there is, after the last send has ended: what was acknowledged and is not in it is gone, whoever read it before. */
export interface ReadBack {
  readonly type: 'read-back';
  readonly consumer: number;
  readonly is: 'begun' | 'done';
  readonly at?: number;
}

/** An answer to ListOffsets: where the partition's log starts, or ends, or its last stable offset. */
export interface Bound extends Span {
  readonly type: 'bound';
  readonly partition: number;
  readonly of: 'start' | 'end' | 'stable';
  readonly offset: number;
}

/** A group's offset was to be set. `info`: nobody knows whether it was. */
export interface Commit extends Span {
  readonly type: 'commit';
  readonly group: string;
  readonly partition: number;
  readonly offset: number;
  readonly outcome: 'ok' | 'info' | 'fail';
}

/** A group's offset was asked for. */
export interface Committed extends Span {
  readonly type: 'committed';
  readonly group: string;
  readonly partition: number;
  /** -1: there is none. */
  readonly offset: number;
}

/** From now on, a member owns these partitions and no others. Written before it lets go of one, and after it got one; none when it leaves or dies. */
export interface Owns {
  readonly type: 'owns';
  readonly group: string;
  readonly member: string;
  readonly epoch: number;
  readonly partitions: readonly number[];
  readonly at?: number;
}

/** Its writes appear together or not at all. */
export interface Transaction extends Span {
  readonly type: 'transaction';
  readonly process: number;
  readonly outcome: 'ok' | 'info' | 'fail';
  /** Offset -1: not known to the client. */
  readonly sends: readonly { readonly partition: number; readonly value: string; readonly offset: number }[];
  readonly polls: readonly Pick<Poll, 'partition' | 'records' | 'at'>[];
  /** When the client asked to commit. Nobody may read its writes before that. */
  readonly committing?: number;
  /** Another producer had taken its transactional id before it asked to commit. */
  readonly fenced?: boolean;
}

/** A partition after all producers have gone and their transactions have had time to time out. */
export interface Settled {
  readonly type: 'settled';
  readonly partition: number;
  /** The last stable offset. */
  readonly stable: number;
  /** The high watermark. */
  readonly end: number;
  readonly at?: number;
}

/** A poll of the topic to which a processor copies each record that was sent. Values are `key.count`. */
export interface Output extends Omit<Poll, 'type'> {
  readonly type: 'output';
}

/** The processor has had time for all its input, and this consumer has read all its output. */
export interface Drained {
  readonly type: 'drained';
  readonly consumer: number;
  readonly at?: number;
}

/** What a partition of a compacted topic holds in the end. */
export interface Survivors {
  readonly type: 'survivors';
  readonly partition: number;
  readonly records: Poll['records'];
}

/** A call to whoever decides which topics there are. */
export interface TopicCall {
  readonly type: 'topic-call';
  readonly topic: string;
  readonly call: 'create' | 'delete' | 'set' | 'grow' | 'read';
  /** `exists`, `missing`, `has-more`: refused, since there is a topic, none, or one with more partitions. `info`: nobody knows whether it was carried out. */
  readonly outcome: 'ok' | 'exists' | 'missing' | 'has-more' | 'info';
  /** The number that `create` and `set` write and `read` reads. */
  readonly setting?: number | undefined;
  /** Of `create` and `grow`. */
  readonly partitions?: number | undefined;
  /** It may have been carried out a second time, at any time later: an answer may have got lost. */
  readonly repeated?: boolean | undefined;
  readonly begun: number;
  readonly ended: number;
}

export type Operation =
  | Send
  | Poll
  | Assign
  | ReadBack
  | Bound
  | Commit
  | Committed
  | Owns
  | Transaction
  | Settled
  | Output
  | Drained
  | Survivors
  | TopicCall;

/** Something was broken; written when it is whole again. */
export interface FaultLine {
  readonly type: 'fault';
  readonly name: string;
  readonly details: string;
  readonly begun: number;
  readonly ended: number;
}

/** A partition has another leader, as a client sees it. */
export interface LeaderLine {
  readonly type: 'leader';
  readonly partition: number;
  /** Broker id; 0: none. */
  readonly leader: number;
  readonly epoch: number;
  readonly at: number;
}

/** Whatever a reader should know: a phase of the run, a log line. */
export interface Note {
  readonly type: 'note';
  readonly text: string;
  readonly at: number;
}

/** The last line. A history without it is of a run that did not end by itself. */
export interface End {
  readonly type: 'end';
  readonly at: number;
  /** What is wrong besides anomalies: what did not recover in time, brokers that ended by themselves, errors that clients should not see. */
  readonly failures: readonly string[];
}

export type Line = Head | Operation | FaultLine | LeaderLine | Note | End;

const WRITE_BYTES = 64 * 1024;
const READ_BYTES = 256 * 1024;

/** As it stands in a file. */
export function textOf(line: Line): string {
  return `${JSON.stringify(packed(line))}\n`;
}

/** Writes a history to a file. What is not on it yet is at most {@link WRITE_BYTES}: a slow disk slows the run, and takes no memory. */
export class HistoryWriter {
  readonly #startedAt = performance.now();
  readonly #file: number;
  #waiting = '';

  constructor(file: string, head: Omit<Head, 'type' | 'started'>) {
    this.#file = openSync(file, 'w');
    this.write({ type: 'head', ...head, started: new Date().toISOString() });
  }

  /** Milliseconds since the start of the run, to the microsecond. */
  now(): number {
    return this.timeOf(performance.now());
  }

  /** The same of a moment that `performance.now()` told. */
  timeOf(moment: number): number {
    return Math.round((moment - this.#startedAt) * 1000) / 1000;
  }

  write(line: Line): void {
    this.#waiting += textOf(line);
    if (this.#waiting.length >= WRITE_BYTES) this.#flush();
  }

  /** Writes the last line. To be called once. */
  close(failures: readonly string[] = []): void {
    this.write({ type: 'end', at: this.now(), failures });
    this.#flush();
    closeSync(this.#file);
  }

  #flush(): void {
    const bytes = Buffer.from(this.#waiting);
    for (let written = 0; written < bytes.length; ) written += writeSync(this.#file, bytes, written);
    this.#waiting = '';
  }
}

/** The lines of a history, in bounded memory. A last line that was torn is left out. @throws Error at any other that is none */
export async function* readHistory(file: string): AsyncGenerator<Line> {
  for await (const lines of readPieces(file)) yield* lines;
}

/** The same, as many at a time as are read at once: a step for each line would cost more than the line. */
export async function* readPieces(file: string): AsyncGenerator<Line[]> {
  let rest = '';
  let number = 0;
  for await (const chunk of createReadStream(file, { encoding: 'utf8', highWaterMark: READ_BYTES })) {
    const text = rest + chunk;
    const lines: Line[] = [];
    let from = 0;
    for (let to = text.indexOf('\n'); to >= 0; to = text.indexOf('\n', from)) {
      number++;
      lines.push(parsed(text.slice(from, to), file, number));
      from = to + 1;
    }
    rest = text.slice(from);
    yield lines;
  }
}

function parsed(text: string, file: string, number: number): Line {
  try {
    return unpacked(JSON.parse(text) as Line | PackedPoll | PackedSend);
  } catch (error) {
    throw new Error(`${file}:${number} is no line of a history`, { cause: error });
  }
}

/** On the disk, what most lines are is short: half as many bytes, read twice as fast. An acknowledged send is a list. */
type PackedSend = readonly [partition: number, value: string, producer: number, offset: number, begun: number, ended: number];

/** A poll whose offsets follow each other has the first of them. */
interface PackedPoll extends Omit<Poll, 'records'> {
  readonly from: number;
  readonly values: readonly string[];
}

function packed(line: Line): Line | PackedPoll | PackedSend {
  if (line.type === 'send' && line.outcome === 'ok') {
    const { partition, value, producer, offset, begun, ended, key } = line;
    return begun === undefined || ended === undefined || key !== undefined ? line : [partition, value, producer, offset, begun, ended];
  }
  if (line.type !== 'poll') return line;
  const { records, ...poll } = line;
  const from = records[0]?.offset;
  if (from === undefined || records.some(({ offset }, i) => offset !== from + i)) return line;
  return { ...poll, from, values: records.map(({ value }) => value) };
}

function unpacked(line: Line | PackedPoll | PackedSend): Line {
  if ('type' in line) {
    if (!('values' in line)) return line;
    const { type, consumer, partition, from, values, at } = line;
    const records = values.map((value, i) => ({ offset: from + i, value }));
    return { type, consumer, partition, records, ...(at !== undefined && { at }) };
  }
  const [partition, value, producer, offset, begun, ended] = line;
  return { type: 'send', partition, value, producer, outcome: 'ok', offset, begun, ended };
}
