/** `flotilla dev --demo` and `flotilla demo`: send records through a cluster. A terminal gets a live view, any other output plain lines. */

import { setTimeout as sleep } from 'node:timers/promises';
import { connectCluster } from '../connect.ts';
import { DevCluster, type DevClusterOptions } from '../dev/cluster.ts';
import { Failure } from '../failures.ts';
import { wantsColour } from '../io.ts';
import { coloursOf } from '../output/colours.ts';
import { integerText, milliseconds } from '../output/format.ts';
import type { Session } from '../session.ts';
import { type Proof, proofLines } from './ledger.ts';
import { newHistogram } from './load.ts';
import { DemoRun } from './run.ts';
import { RunningCluster } from './running.ts';
import { Screen } from './screen.ts';
import { type Frame, render } from './view.ts';

/** Records per second. */
const RATE = 1_000;
const FRAME_MS = 250;
const LINE_MS = 1_000;
const SPARKS = 48;
/** The window over which latency is measured. The view shows the previous window until the current one has a sample. */
const LATENCY_WINDOW_MS = 5_000;

/** Runs the demo on its own cluster, whose brokers the user can kill and restart with keys. */
export async function demo(session: Session, options: DevClusterOptions): Promise<void> {
  let run: DemoRun | undefined;
  session.note(`starting ${options.brokers} brokers …`);
  await using cluster = await DevCluster.start({
    ...options,
    onEvent: ({ id, what, detail }) => run?.event(`broker ${id} ${what}${detail === undefined ? '' : ` (${detail})`}`),
    onWorkerNote: (text) => run?.event(text),
  });
  await using client = await connectCluster(cluster.bootstrap, new AbortController().signal);
  run = await DemoRun.start(cluster, client, RATE, session.signal);
  if (!session.json) session.note(`console: ${cluster.consoleUrl}`);
  await show(session, run, session.signal, cluster.consoleUrl);
}

export interface RunningDemoOptions {
  /** Records per second. */
  readonly rate: number;
  /** The demo stops after this time, because it keeps every record's position in memory. */
  readonly seconds: number;
}

/** Runs the demo on the cluster that `--bootstrap` names. */
export async function demoOfRunning(session: Session, { rate, seconds }: RunningDemoOptions): Promise<void> {
  let run: DemoRun | undefined;
  await using client = await session.connect();
  await using cluster = await RunningCluster.watch(client, session.signal, (text) => run?.event(text));
  run = await DemoRun.start(cluster, client, rate, session.signal);
  await show(session, run, AbortSignal.any([session.signal, AbortSignal.timeout(seconds * 1_000)]));
}

/** Shows the run until the signal fires or the user presses `q`, then prints the result of checking that no record was lost. */
async function show(session: Session, run: DemoRun, end: AbortSignal, consoleUrl?: string): Promise<void> {
  const interactive = session.streams.stdout.isTTY === true && session.streams.stdin.isTTY === true && !session.json;
  let proof: Proof;
  try {
    await (interactive ? watchLive(session, run, end, consoleUrl) : watchPlain(session, run, end));
    // The live screen is gone, so print its events again.
    if (interactive) for (const { text } of run.events) session.note(text);
    session.note('waiting for records in flight and for the reader …');
    proof = await run.finish();
  } finally {
    await run.close();
  }
  if (session.json) await session.out.json(proof);
  else for (const line of proofLines(proof)) await session.out.line(line);
  if (!proof.holds) throw new Failure('The proof does not hold. See the table.');
}

async function watchLive(session: Session, run: DemoRun, end: AbortSignal, consoleUrl: string | undefined): Promise<void> {
  const meter = new Meter(run);
  const colours = coloursOf(wantsColour(session.streams.stdout, session.streams.env));
  let quit = false;
  using screen = new Screen(session.streams, (key) => {
    if (key === 'q' || key === '\u0003') quit = true;
    else run.toggle(Number(key));
  });
  while (!quit && !end.aborted) {
    const { columns, rows } = screen.size;
    screen.draw(render({ ...meter.frame(), consoleUrl }, colours, columns, rows));
    await sleep(FRAME_MS);
  }
}

async function watchPlain(session: Session, run: DemoRun, end: AbortSignal): Promise<void> {
  const meter = new Meter(run);
  if (!session.json) await session.out.line(`ready ${run.cluster.bootstrap}`);
  run.onEvent(({ text }) => session.note(text));
  while (!end.aborted) {
    await sleep(LINE_MS, undefined, { signal: end }).catch(() => {});
    const frame = meter.frame();
    await (session.json ? session.out.json(frame) : session.out.line(plainLine(frame)));
  }
}

function plainLine(frame: Frame): string {
  const lag = frame.partitions.reduce((sum, { highWatermark, position }) => sum + Math.max(0, highWatermark - position), 0);
  const leaders = frame.partitions.map(({ partition, leader, leaderEpoch }) => `${partition}:${leader}@${leaderEpoch}`).join(' ');
  const alive = frame.brokers.filter(({ state }) => state === 'serving').length;
  return [
    `${alive}/${frame.brokers.length} brokers`,
    `leaders ${leaders}`,
    `${integerText(frame.throughput.at(-1) ?? 0)} records/s`,
    `p50 ${milliseconds(frame.p50Ms)} p99 ${milliseconds(frame.p99Ms)}`,
    `acknowledged ${integerText(frame.acknowledged)}`,
    `read ${integerText(frame.read)}`,
    `lag ${integerText(lag)}`,
  ].join('  ');
}

/** Turns counters into what the view shows: rates since the last frame, latency of a sliding window. */
class Meter {
  readonly #run: DemoRun;
  readonly #started = performance.now();
  readonly #throughput: number[] = [];
  #former = newHistogram();
  #windowBegan = performance.now();
  #lastAt = performance.now();
  #lastAcknowledged = 0;

  constructor(run: DemoRun) {
    this.#run = run;
  }

  frame(): Frame {
    const { cluster, ledger, load, reader, partitions, events } = this.#run;
    const now = performance.now();
    this.#throughput.push(((ledger.acknowledgedCount - this.#lastAcknowledged) * 1000) / Math.max(1, now - this.#lastAt));
    if (this.#throughput.length > SPARKS) this.#throughput.shift();
    this.#lastAcknowledged = ledger.acknowledgedCount;
    this.#lastAt = now;
    this.#turnWindow(now);
    const latency = load.latency.totalCount > 0 ? load.latency : this.#former;
    return {
      seconds: (now - this.#started) / 1000,
      brokers: cluster.brokers.map(({ id, address, state, pid, residentBytes }) => ({ id, address, state, pid, residentBytes })),
      keys: cluster.brokers.filter(({ id }) => cluster.broker(id) !== undefined).map(({ id }) => id),
      partitions: partitions.map((each) => ({
        ...each,
        leader: each.leader ?? 0,
        error: each.error?.message,
        position: reader.position(each.partition),
      })),
      throughput: this.#throughput,
      p50Ms: latency.getValueAtPercentile(50) / 1000,
      p99Ms: latency.getValueAtPercentile(99) / 1000,
      longestGapMs: load.longestGapMs,
      acknowledged: ledger.acknowledgedCount,
      read: reader.reading.readCount,
      pending: ledger.pending,
      doubled: reader.reading.doubledCount,
      outOfOrder: reader.reading.outOfOrderCount,
      events,
    };
  }

  #turnWindow(now: number): void {
    if (now - this.#windowBegan < LATENCY_WINDOW_MS) return;
    this.#former = this.#run.load.latency;
    this.#run.load.latency = newHistogram();
    this.#windowBegan = now;
  }
}
