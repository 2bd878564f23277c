/**
 * Reads and writes a group's offsets as `TOPIC,PARTITION,OFFSET` lines, the format that kafka-consumer-groups exports and reads with
 * --from-file. Also reads that tool's multi-group export and its tables, and spreadsheet variants of all these (other separators, a header,
 * spaces, quotes).
 */
import { quoted } from '../../base/format-value.ts';
import { Failure } from '../failures.ts';

export interface PlannedOffset {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
}

/** Matches a number such as `4,000`, and also `4.000`, which may mean 4 or 4000. */
const GROUPED_DIGITS = /^\d{1,3}(?:[.,'\s]\d{3})+$/;

export function writeOffset({ topic, partition, offset }: PlannedOffset): string {
  return `${topic},${partition},${offset}`;
}

/**
 * Parses the offsets of `group`. The file may contain several groups. `file` is its name in errors.
 * @throws Failure for an invalid line, a duplicate partition, or a file that has no offsets of `group`
 */
export function readOffsets(text: string, file: string, group: string): PlannedOffset[] {
  const rows = rowsOf(linesOf(text));
  const headings = headingsIn(rows[0]?.cells ?? []);
  const offsets = new Map<string, PlannedOffset>();
  const others = new Set<string>();
  for (const { number, line, cells } of headings === undefined ? rows : rows.slice(1)) {
    const { owner = group, ...found } = offsetIn(cells, headings ?? (cells.length === 4 ? GROUP_FIRST : ONE_GROUP));
    // Kafka's tables also list partitions without a committed offset.
    if (found.offset === '-') continue;
    const grouped = [found.partition, found.offset].find((cell) => GROUPED_DIGITS.test(cell));
    if (grouped !== undefined)
      throw new Failure(`${file}, line ${number}: ${quoted(grouped)} seems to have a thousands separator. Write only the digits.`);
    if (!/^[\w.-]{1,249}$/.test(found.topic) || !isCount(found.partition, 2 ** 31 - 1) || !isCount(found.offset, Number.MAX_SAFE_INTEGER))
      throw new Failure(
        `${file}, line ${number}: ${quoted(line)} is not TOPIC,PARTITION,OFFSET. \`flotilla group offsets\` prints such lines.`,
      );
    const offset = { topic: found.topic, partition: Number(found.partition), offset: Number(found.offset) };
    const place = `${offset.topic}/${offset.partition}`;
    if (owner !== group) others.add(owner);
    else if (offsets.has(place)) throw new Failure(`${file}, line ${number}: ${place} appears twice.`);
    else offsets.set(place, offset);
  }
  if (offsets.size > 0) return [...offsets.values()];
  if (others.size === 0) throw new Failure(`${file} contains no offsets.`);
  const there = [...others].map(quoted).join(', ');
  throw new Failure(`${file} has offsets of ${there}, but none of ${quoted(group)}. To use them for this group, remove the group column.`);
}

/** Whether the text is a whole number up to `most`. One that went through a spreadsheet may end in `.0`. */
function isCount(text: string, most: number): boolean {
  return /^\d+(?:\.0+)?$/.test(text) && Number(text) <= most;
}

/** Converts the JSON list that `flotilla group offsets --json` prints to lines. Returns any other text unchanged. */
function linesOf(text: string): string {
  if (!/^\s*\[\s*\{/.test(text)) return text;
  try {
    return (JSON.parse(text) as readonly PlannedOffset[]).map(writeOffset).join('\n');
  } catch {
    return text;
  }
}

interface Row {
  /** The line number, starting at 1. */
  readonly number: number;
  readonly line: string;
  readonly cells: readonly string[];
}

/** Splits the text into rows of cells. It skips blank rows, comments, and the `sep=` line that Excel may write first. */
function rowsOf(text: string): Row[] {
  const lines = text.split(/\r\n?|\n/).map((line, at) => ({ number: at + 1, line }));
  const rows = lines.filter(({ line }) => !/^[\s,;]*$|^\s*#|^sep=.$/.test(line));
  const separator = separatorIn(rows[0]?.line.trim() ?? '');
  return rows.map((row) => ({ ...row, cells: cellsOf(row.line, separator) }));
}

/** Returns the separator for use in a regular expression's character class. */
function separatorIn(line: string): string {
  return ['\t', ';', ','].find((separator) => line.includes(separator)) ?? (/\s/.test(line) ? '\\s' : ':');
}

function cellsOf(line: string, separator: string): string[] {
  const cell = new RegExp(` *(?:"((?:[^"]|"")*)"|([^${separator}]*)) *(?:[${separator}]${separator === '\\s' ? '+' : ''}|$)`, 'g');
  const cells = [...line.trim().matchAll(cell)].map(([, inQuotes, plain = '']) => inQuotes?.replaceAll('""', '"') ?? plain.trim());
  return cells.slice(0, cells.findLastIndex((text) => text !== '') + 1);
}

/** The index of each column. */
interface Columns {
  /** The index of the column with the group's name, or -1 if the file has no such column. */
  readonly owner: number;
  readonly topic: number;
  readonly partition: number;
  readonly offset: number;
}

const ONE_GROUP: Columns = { owner: -1, topic: 0, partition: 1, offset: 2 };
const GROUP_FIRST: Columns = { owner: 0, topic: 1, partition: 2, offset: 3 };

/** Finds the columns from a header row. Returns undefined if the row is data, not a header. */
function headingsIn(cells: readonly string[]): Columns | undefined {
  const names = cells.map((cell) => cell.toLowerCase().replaceAll(/[\s_]/g, '-'));
  const offset = names.findIndex((name) => /^(?:(?:new-|current-|committed-)?offset|committed)$/.test(name));
  const columns = { owner: names.indexOf('group'), topic: names.indexOf('topic'), partition: names.indexOf('partition'), offset };
  return columns.topic >= 0 && columns.partition >= 0 && offset >= 0 ? columns : undefined;
}

function offsetIn(cells: readonly string[], { owner, topic, partition, offset }: Columns) {
  return { owner: cells[owner], topic: cells[topic] ?? '', partition: cells[partition] ?? '', offset: cells[offset] ?? '' };
}
