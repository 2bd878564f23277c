/**
 * `node bench/broker/start.ts [--rounds N] [-- --code FOLDER]...` measures the time from spawning `flotilla dev` to its ready line, as
 * a multiple of the start time of bare Node, and the memory of an idle broker. FOLDER is a clone (default: this one) or a package
 * (`dist/flotilla`). Several folders are measured alternately.
 */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { usageOf } from '../../test/dev-cluster.ts';
import { freePorts } from '../../test/processes.ts';

/** The pause after the first start, in which the brokers save their compiled code, and after the last, in which they go idle. */
const IDLE_MS = 3_500;
const READY_WITHIN_MS = 60_000;

interface Start {
  readonly bareMs: number;
  readonly readyMs: number;
  /** Broker 1's CPU time until it was ready, and its memory at the end. Undefined if there is no /proc. */
  readonly cpuSeconds: number | undefined;
  readonly residentKiB: number | undefined;
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '5' },
    code: { type: 'string', multiple: true, default: [join(import.meta.dirname, '../..')] },
  },
});

function median(numbers: readonly number[]): number {
  return numbers.toSorted((a, b) => a - b)[Math.floor(numbers.length / 2)] ?? Number.NaN;
}

function bareNodeMs(): number {
  const startedMs = performance.now();
  spawnSync(process.execPath, ['-e', '0']);
  return performance.now() - startedMs;
}

async function start(code: string, cache: string, idleMs: number): Promise<Start> {
  const bareMs = median([bareNodeMs(), bareNodeMs(), bareNodeMs()]);
  const data = mkdtempSync(join(scratch, 'data-'));
  const args = [resolve(code, 'bin/flotilla.js'), 'dev', '--port', String(await freePorts(3)), '--data', data];
  const startedMs = performance.now();
  const env = { ...process.env, NODE_COMPILE_CACHE: cache };
  const child = spawn(process.execPath, args, { env, stdio: ['ignore', 'pipe', 'ignore'], timeout: READY_WITHIN_MS });
  const closed = once(child, 'close');
  try {
    const [said] = await Promise.race([once(child.stdout, 'data'), closed]);
    const readyMs = performance.now() - startedMs;
    if (!String(said).startsWith('ready ')) throw new Error(`node ${args.join(' ')} did not become ready.`);
    const pid = Number(readFileSync(join(data, 'broker-1.pid'), 'utf8'));
    const cpuSeconds = usageOf(pid)?.cpuSeconds;
    await sleep(idleMs);
    return { bareMs, readyMs, cpuSeconds, residentKiB: usageOf(pid)?.residentKiB };
  } finally {
    child.kill('SIGTERM');
    await closed;
    rmSync(data, { recursive: true, force: true });
  }
}

function row(what: string, starts: readonly Start[]): string {
  const of = (value: (start: Start) => number | undefined) => median(starts.map((each) => value(each) ?? Number.NaN));
  const times = starts.map(({ readyMs, bareMs }) => (readyMs / bareMs).toFixed(0)).join(' ');
  const readyMs = of((each) => each.readyMs);
  const bareMs = of((each) => each.bareMs);
  const resident = ((starts.at(-1)?.residentKiB ?? Number.NaN) / 1024).toFixed(0);
  return `| ${what} | ${readyMs.toFixed(0)} | ${bareMs.toFixed(0)} | ${(readyMs / bareMs).toFixed(1)} (${times}) | ${of((each) => each.cpuSeconds)} | ${resident} |`;
}

const scratch = mkdtempSync(join(tmpdir(), 'flotilla-start-'));
try {
  const rounds = Number(values.rounds);
  const codes = values.code.map((code, at) => ({ code, cache: join(scratch, `cache-${at}`), starts: [] as Start[] }));
  for (let round = 0; round <= rounds; round++) {
    for (const { code, cache, starts } of round % 2 === 0 ? codes : codes.toReversed())
      starts.push(await start(code, cache, round === 0 || round === rounds ? IDLE_MS : 0));
  }
  console.log(
    '| start | ready, ms | bare Node, ms | ratio (each round) | CPU of a broker, s | idle broker, MB |\n|---|---|---|---|---|---|',
  );
  for (const { code, starts } of codes) {
    console.log(row(`${code}, empty cache`, starts.slice(0, 1)));
    console.log(row(`${code}, later`, starts.slice(1)));
  }
} finally {
  rmSync(scratch, { recursive: true, force: true });
}
