/**
 * Sends changes through a repartition topic to the tasks that own their keys.
 *
 * The sender merges the changes of equal rows until its task commits, so a row that is added and deleted meanwhile is never sent. A record
 * holds many changes, one per line, as `WEIGHT TAB ID TAB TEXT`. Each sender's records stay in order, and a row is deleted by the task that
 * added it. A receiver therefore never sees a row deleted before it was added.
 */
import { bytesOf, textOf } from '../../../streams/state/binary.ts';
import { itemOf, NO_HEADERS } from '../../../streams/topology/item.ts';
import type { Node, Source } from '../../../streams/topology/node.ts';
import { partitionOf } from '../../../streams/topology/partitioners.ts';
import { RowError } from '../../errors.ts';
import type { Runtime } from '../../expressions/checked.ts';
import type { Row } from '../../types.ts';
import { type Change, type KeyedChange, MAX_ROW_CHARS, type RowCodec } from './changes.ts';
import { addNode, addSource, type OperatorContext, type ViewGraph, type ViewOperator } from './operator.ts';

/** The sender passes on what it has merged when it has this many rows, or texts of this length. */
const MAX_BUFFERED_ROWS = 4_096;
const MAX_BUFFERED_CHARS = 256 << 10;
/** A record is closed once it has this length. The receiver processes a whole record before its task can commit or yield. */
const RECORD_CHARS = 32 << 10;
/** V8 copies a shorter slice of a string by itself. */
const MIN_SHARED_CHARS = 13;

export interface ExchangeSpec {
  readonly name: string;
  readonly codec: RowCodec;
  /** Returns the function that computes the id of a row's key. Rows with equal texts must get equal ids. */
  compileId(runtime: Runtime): (row: Row, text: string) => string;
}

/** Adds the two nodes of an exchange, and returns the receiving one. It passes on an array of {@link KeyedChange} for each record. */
export function addExchange(view: ViewGraph, parent: Node, spec: ExchangeSpec): Node {
  const { name } = spec;
  const topic = view.graph.repartitionTopic(name, view.partitions);
  addNode(view, { kind: 'repartition', name, parents: [parent], sink: topic }, (context) => new Sender(context, spec, topic));
  const source: Source = {
    topic,
    read: ({ value, timestamp }) => itemOf(null, undefined, decodeChanges(value ?? new Uint8Array()), timestamp),
  };
  return addSource(view, source);
}

/** Returns the task that owns a key. Queries of a view's rows find it in the same way. */
export function taskOf(id: string, partitions: number): number {
  return partitions === 1 ? 0 : partitionOf('murmur2', bytesOf(id), partitions);
}

/** Whether a row can be stored. If not, it is reported, and is left out both when it is added and when it is deleted. */
export function fits(text: string, context: OperatorContext): boolean {
  if (text.length <= MAX_ROW_CHARS) return true;
  context.report(new RowError(`A row is left out, because it has more than ${MAX_ROW_CHARS} characters. Select smaller values.`));
  return false;
}

class Sender implements ViewOperator<Change> {
  readonly #context: OperatorContext;
  readonly #codec: RowCodec;
  readonly #idOf: (row: Row, text: string) => string;
  readonly #topic: string;
  /** The merged changes by their texts, in the order of their first arrival. */
  readonly #buffered = new Map<string, { readonly id: string; weight: number }>();
  #bufferedChars = 0;

  constructor(context: OperatorContext, { codec, compileId }: ExchangeSpec, topic: string) {
    this.#context = context;
    this.#codec = codec;
    this.#idOf = compileId(context.runtime);
    this.#topic = topic;
  }

  process({ row, weight }: Change): void {
    const text = this.#codec.encode(row);
    const known = this.#buffered.get(text);
    if (known !== undefined) {
      known.weight += weight;
      return;
    }
    this.#context.beginRow(weight);
    if (!fits(text, this.#context)) return;
    const id = this.#idOf(row, text);
    if (!this.#context.endRow()) return;
    this.#buffered.set(text, { id, weight });
    this.#bufferedChars += text.length;
    // An update is a delete followed by an insert. Stopping only after an insert keeps the two together, so the row never vanishes.
    const excess = Math.max(this.#buffered.size / MAX_BUFFERED_ROWS, this.#bufferedChars / MAX_BUFFERED_CHARS);
    if (excess >= (weight > 0 ? 1 : 2)) this.flush();
  }

  flush(): void {
    if (this.#buffered.size === 0) return;
    const records = new Array<string>(this.#context.step.partitionsOf(this.#topic)).fill('');
    for (const [text, { id, weight }] of this.#buffered) {
      if (weight === 0) continue;
      const partition = taskOf(id, records.length);
      const record = `${records[partition]}${weight}\t${id}\t${text}\n`;
      const isFull = record.length >= RECORD_CHARS * (weight > 0 ? 1 : 2);
      if (isFull) this.#send(record, partition);
      records[partition] = isFull ? '' : record;
    }
    for (const [partition, record] of records.entries()) if (record !== '') this.#send(record, partition);
    this.#buffered.clear();
    this.#bufferedChars = 0;
  }

  #send(value: string, partition: number): void {
    this.#context.step.send({ topic: this.#topic, key: null, value, timestamp: this.#context.nowMs, headers: NO_HEADERS, partition });
  }
}

/** Decodes a record. The inserts come first, so that an updated row is replaced without a moment in which its key has no row. */
export function decodeChanges(value: Uint8Array): KeyedChange[] {
  const lines = textOf(value);
  const inserts: KeyedChange[] = [];
  const deletes: KeyedChange[] = [];
  for (let start = 0; start < lines.length;) {
    const idStart = lines.indexOf('\t', start) + 1;
    const textStart = lines.indexOf('\t', idStart) + 1;
    const end = lines.indexOf('\n', textStart);
    const weight = Number(lines.slice(start, idStart - 1));
    if (!(start < idStart && idStart < textStart && textStart <= end && Number.isInteger(weight)))
      throw new RowError("The record is not one of the view's changes. Only the view may write to its own topics.");
    const id = copyOf(lines.slice(idStart, textStart - 1));
    (weight > 0 ? inserts : deletes).push({ id, text: copyOf(lines.slice(textStart, end)), weight });
    start = end + 1;
  }
  return inserts.concat(deletes);
}

/**
 * Copies a part of a record. In V8, a longer slice of a string keeps the whole string alive, so each id or text in a store's cache would
 * hold a record that the memory budget does not count. Slicing a concatenation first copies it into a new string.
 */
function copyOf(slice: string): string {
  return slice.length < MIN_SHARED_CHARS ? slice : ` ${slice}`.slice(1);
}
