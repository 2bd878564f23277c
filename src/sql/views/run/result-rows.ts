/** The rows of a view as its last store holds them. Pull queries read them too. */
import { type Codec, structuredValues } from '../../../streams/state/values.ts';
import type { Row } from '../../types.ts';
import type { Group } from './aggregate.ts';

/** The view's rows with one id, and what its topic has of them. */
export interface ResultRows {
  /**
   * The rows' texts with their numbers of copies, oldest first. A key has several rows only for a moment: the insert of an update can
   * overtake its delete if different tasks have sent them. The last one counts.
   */
  versions: { readonly text: string; count: number }[];
  /** The time of the last change. */
  timestamp: number;
  /** How many copies the topic has. */
  publishedCopies: number;
  /**
   * The record key under which a view with key columns has written the row, or an empty string. It is stored because equal values can be
   * written differently, and the row's tombstone needs the same bytes. A group never changes the values of its key, so an entry with a
   * group needs the record key only once a change of its published row has been queued or held.
   */
  recordKey: string;
  /** True while the id waits in the queue of rows to publish. */
  isQueued: boolean;
  /** The group that the row is computed from, if the result stores the groups of an aggregate. */
  group: Group | undefined;
}

/** The first character of an entry in the short form. */
const SHORT_FORM = '=';

/**
 * Returns the codec of a view's entries. `rowOf` computes the view's row from its group, if that is possible.
 *
 * The long form has the lines `TIMESTAMP,PUBLISHED,QUEUED`, `KEY` and `GROUP`. Each version follows as a line with its count and a line
 * with its text. With `rowOf`, a group whose row is published takes the short form `=TIMESTAMP,GROUP`, which has less than half the size.
 */
export function resultRowsCodecOf(rowOf: ((group: Group) => Row) | undefined): Codec<ResultRows> {
  if (rowOf === undefined) return { encode: encodeLongForm, decode: decodeLongForm };
  return {
    encode: (rows) =>
      isPublishedGroup(rows) ? `${SHORT_FORM}${rows.timestamp},${structuredValues.encode(rows.group)}` : encodeLongForm(rows),
    decode: (text) => (text.startsWith(SHORT_FORM) ? decodeShortForm(text, rowOf) : decodeLongForm(text)),
  };
}

/** Whether the entry has a group and its row, and the topic has that row under the row's own key. */
function isPublishedGroup({ group, versions, publishedCopies, recordKey, isQueued }: ResultRows): boolean {
  return group !== undefined && versions.length === 1 && publishedCopies === 1 && recordKey === '' && !isQueued;
}

function decodeShortForm(text: string, rowOf: (group: Group) => Row): ResultRows {
  const comma = text.indexOf(',');
  const timestamp = Number(text.slice(SHORT_FORM.length, comma));
  const group = structuredValues.decode(text.slice(comma + 1)) as Group;
  const versions = [{ text: structuredValues.encode(rowOf(group)), count: 1 }];
  return { versions, timestamp, publishedCopies: 1, recordKey: '', isQueued: false, group };
}

function encodeLongForm({ versions, timestamp, publishedCopies, recordKey, isQueued, group }: ResultRows): string {
  const groupText = group === undefined ? '' : structuredValues.encode(group);
  let lines = `${timestamp},${publishedCopies},${Number(isQueued)}\n${recordKey}\n${groupText}`;
  for (const { text, count } of versions) lines += `\n${count}\n${text}`;
  return lines;
}

function decodeLongForm(text: string): ResultRows {
  const lines = text.split('\n');
  const [timestamp, publishedCopies, queued] = (lines[0] as string).split(',').map(Number) as [number, number, number];
  const versions: ResultRows['versions'] = [];
  for (let at = 3; at < lines.length; at += 2) versions.push({ count: Number(lines[at]), text: lines[at + 1] as string });
  const group = lines[2] === '' ? undefined : (structuredValues.decode(lines[2] as string) as Group);
  return { versions, timestamp, publishedCopies, recordKey: lines[1] as string, isQueued: queued === 1, group };
}

/** Returns how many copies of the row the view has. */
export function copiesOf({ versions }: ResultRows, isUnique: boolean): number {
  const count = versions.at(-1)?.count ?? 0;
  return isUnique ? Math.min(1, count) : count;
}
