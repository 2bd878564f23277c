/** Renders a frame of the live view as lines of text. It has no side effects. */
import type { Colours } from '../output/colours.ts';
import { byteSize, integerText, milliseconds, sparkline } from '../output/format.ts';

/** Everything that the live view shows at one moment. */
export interface Frame {
  readonly seconds: number;
  readonly consoleUrl?: string | undefined;
  readonly brokers: readonly {
    readonly id: number;
    readonly address: string;
    readonly state: string;
    readonly pid: number | undefined;
    readonly residentBytes: number;
  }[];
  /** The brokers that the user can kill or restart with a key. */
  readonly keys: readonly number[];
  readonly partitions: readonly {
    readonly partition: number;
    readonly leader: number;
    readonly leaderEpoch: number;
    readonly replicas: readonly number[];
    readonly inSync: readonly number[];
    readonly highWatermark: number;
    readonly position: number;
  }[];
  /** Acknowledged records per second, oldest first. */
  readonly throughput: readonly number[];
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly longestGapMs: number;
  readonly acknowledged: number;
  readonly read: number;
  readonly pending: number;
  readonly doubled: number;
  readonly outOfOrder: number;
  readonly events: readonly { readonly at: number; readonly text: string }[];
}

/** Returns the frame's lines, cut to the terminal's size. Colour escapes do not count towards the width. */
export function render(frame: Frame, paint: Colours, columns: number, rows: number): string[] {
  const head = [
    `${paint.bold('flotilla')}  ${paint.dim(`${frame.brokers.length} brokers, one topic, flights · ${Math.floor(frame.seconds)} s`)}`,
    ...(frame.consoleUrl === undefined ? [] : [`${paint.dim('console')}   ${frame.consoleUrl}`]),
    '',
    ...brokerLines(frame, paint),
    '',
    ...partitionLines(frame, paint),
    '',
    ...flowLines(frame, paint, columns),
    '',
  ];
  const foot = ['', keysLine(frame, paint, columns)];
  const room = Math.max(0, rows - head.length - foot.length);
  const events = room === 0 ? [] : frame.events.slice(-room).map(({ at, text }) => `${paint.dim(clock(at))}  ${text}`);
  const filler = Array.from({ length: room - events.length }, () => '');
  return [...head, ...events, ...filler, ...foot].slice(0, rows).map((line) => cut(line, columns));
}

function brokerLines({ brokers, partitions }: Frame, paint: Colours): string[] {
  return brokers.map(({ id, address, state, pid, residentBytes }) => {
    const colour = state === 'serving' ? paint.green : state === 'dead' ? paint.red : paint.yellow;
    const leads = partitions.filter(({ leader }) => leader === id).map(({ partition }) => partition);
    const life =
      pid === undefined ? '' : `pid ${String(pid).padEnd(8)}${(residentBytes === 0 ? '' : byteSize(residentBytes)).padStart(8)}   `;
    return `  ${colour('●')} broker ${id}  ${address.padEnd(16)}${colour(state.padEnd(10))}${life}${state === 'dead' ? '' : `leads ${leads.join(' ') || '-'}`}`;
  });
}

function partitionLines({ partitions }: Frame, paint: Colours): string[] {
  const head = paint.dim(
    `  ${'partition'.padEnd(11)}${'leader'.padEnd(8)}${'term'.padEnd(6)}${'in sync'.padEnd(10)}${'end'.padStart(12)}${'read'.padStart(12)}${'lag'.padStart(8)}`,
  );
  const lines = partitions.map(({ partition, leader, leaderEpoch, replicas, inSync, highWatermark, position }) => {
    // The high watermark is only polled, so the reader may be ahead of it.
    const end = Math.max(highWatermark, position);
    const sync = inSync
      .toSorted((a, b) => a - b)
      .join(' ')
      .padEnd(10);
    return `  ${String(partition).padEnd(11)}${(leader === 0 ? '-' : String(leader)).padEnd(8)}${String(leaderEpoch).padEnd(6)}${
      inSync.length < replicas.length ? paint.yellow(sync) : sync
    }${integerText(end).padStart(12)}${integerText(position).padStart(12)}${integerText(end - position).padStart(8)}`;
  });
  return [head, ...lines];
}

/** The number of terminal columns to the left of the throughput chart. */
const SPARKS_AT = 35;

function flowLines(frame: Frame, paint: Colours, columns: number): string[] {
  const { throughput, p50Ms, p99Ms, longestGapMs, acknowledged, read, pending, doubled, outOfOrder } = frame;
  const now = throughput.at(-1) ?? 0;
  const newest = throughput.slice(-Math.max(1, columns - SPARKS_AT));
  const bad = doubled + outOfOrder;
  return [
    `  ${'throughput'.padEnd(13)}${integerText(now).padStart(8)} records/s  ${paint.cyan(sparkline(newest))}`,
    `  ${'latency'.padEnd(13)}p50 ${milliseconds(p50Ms)}   p99 ${milliseconds(p99Ms)}   longest gap ${milliseconds(longestGapMs)}`,
    `  ${'acknowledged'.padEnd(13)}${integerText(acknowledged).padStart(8)}   in flight ${integerText(pending)}`,
    `  ${'read'.padEnd(13)}${integerText(read).padStart(8)}   ${bad === 0 ? paint.green('none doubled, none out of order') : paint.red(`${doubled} doubled, ${outOfOrder} out of order`)}`,
  ];
}

/** Returns the line that explains the keys. It names the brokers if there is room. */
function keysLine({ brokers, keys }: Frame, paint: Colours, columns: number): string {
  const line = (named: boolean, bold: (text: string) => string) => {
    const list = brokers.flatMap(({ id, pid }) => {
      if (!keys.includes(id)) return [];
      return `${bold(String(id))} ${pid === undefined ? 'bring back' : 'kill -9'}${named ? ` broker ${id}` : ''}`;
    });
    return `  ${[...list, `${bold('q')} end with the proof`].join('   ')}`;
  };
  return line(line(true, String).length <= columns, paint.bold);
}

function clock(ms: number): string {
  return new Date(ms).toTimeString().slice(0, 8);
}

// biome-ignore lint/suspicious/noControlCharactersInRegex: the escape of a colour begins with one.
const escapes = /\u001b\[[0-9;]*m/y;

function cut(line: string, columns: number): string {
  let seen = 0;
  for (let at = 0; at < line.length;) {
    escapes.lastIndex = at;
    const colour = escapes.exec(line);
    if (colour !== null) at += colour[0].length;
    else if (seen === columns) return `${line.slice(0, at)}\u001b[0m`;
    else {
      seen++;
      at++;
    }
  }
  return line;
}
