/** Tests a machine's supervisor and its restarts, with fake processes. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import type { BrokerEvent } from '../../src/server/processes/broker-process.ts';
import { findProcesses } from '../../src/server/processes/directories.ts';
import type { ChildMessage, ParentMessage } from '../../src/server/processes/parent.ts';
import { planProcesses } from '../../src/server/processes/plan.ts';
import { type ProcessExit, Restarts, STEADY_MS } from '../../src/server/processes/restarts.ts';
import { Supervisor } from '../../src/server/processes/supervisor.ts';
import { type Child, HUNG_SECONDS, SILENT_SECONDS } from '../../src/server/processes/watched.ts';
import { TemporaryDirectory } from '../processes.ts';

describe('restarts', () => {
  const crash: ProcessExit = { isClean: false, code: undefined, servedMs: 1000 };
  const delays = (...exits: Partial<ProcessExit>[]) => {
    const restarts = new Restarts();
    return exits.map((ending) => restarts.after({ ...crash, ...ending }));
  };

  test('the delay doubles, and restarts end after six failures in a row', () => {
    expect(delays({}, {}, {}, {}, {}, {})).toEqual([250, 500, 1000, 2000, 4000, undefined]);
  });

  test('the delay resets after a process has served for a while or stopped cleanly', () => {
    expect(delays({}, {}, { servedMs: STEADY_MS }, { isClean: true }, {})).toEqual([250, 500, 250, 250, 500]);
  });

  test('a port in use is fatal at the first start, but not at a restart', () => {
    const taken = { code: 'LISTENER', servedMs: undefined };
    expect([delays(taken), delays({}, taken)]).toEqual([[undefined], [250, 500]]);
  });
});

class PlayedChild implements Child {
  starts = 0;
  isRunning = false;
  others: readonly string[] = [];
  readonly say: (message: ChildMessage) => void;
  readonly #happen: (event: Omit<BrokerEvent, 'id'>) => void;

  constructor(happen: (event: Omit<BrokerEvent, 'id'>) => void, say: (message: ChildMessage) => void) {
    this.#happen = happen;
    this.say = say;
  }

  async start(): Promise<void> {
    this.starts++;
    this.isRunning = true;
    this.#happen({ what: 'started' });
  }

  send({ others }: ParentMessage): void {
    if (this.isRunning) this.others = others;
  }

  serve(takenIds: readonly number[] = []): void {
    this.say({ type: 'ready' });
    this.say({ type: 'status', reasons: [], takenIds });
  }

  end(what: BrokerEvent['what'], detail = 'SIGKILL'): void {
    if (!this.isRunning) return;
    this.isRunning = false;
    this.#happen({ what, detail });
  }

  stop = async () => this.end('stopped');
  kill = async () => this.end('killed');
}

describe('a supervisor', () => {
  let directory: TemporaryDirectory;
  beforeEach(() => {
    vi.useFakeTimers();
    directory = new TemporaryDirectory();
  });
  afterEach(() => {
    vi.useRealTimers();
    directory[Symbol.dispose]();
  });

  function machine(withData: readonly number[] = [10_001]) {
    const sources = { set: ['node.id=1', 'broker.processes=2', `log.dirs=${directory.path}`] };
    const config = loadConfig(sources);
    const children = new Map<number, PlayedChild>();
    const stop = new AbortController();
    const ready = vi.fn();
    const ended = new Supervisor({
      plan: planProcesses(config, { cores: 1, memoryBytes: 1 }, { withData, removed: [] }),
      config,
      sources,
      ready,
      log: silentLogger,
      makeChild: ({ id }, onEvent, onMessage) => {
        const child = new PlayedChild((event) => onEvent({ id, ...event }), onMessage);
        children.set(id, child);
        return child;
      },
    })
      .run(stop.signal)
      .catch((error: Error) => error.message);
    return { children, first: children.get(1)!, second: () => children.get(10_001)!, stop, ready, ended };
  }

  test('is ready when all processes are, and reports unready ones to the first process, also after its restart', () => {
    const { first, second, ready } = machine();
    first.serve();
    expect([first.others, ready.mock.calls]).toEqual([['broker 10001: its process is starting'], []]);
    second().serve();
    expect([first.others, ready.mock.calls]).toEqual([[], [[]]]);
    first.end('killed');
    second().say({ type: 'status', reasons: ['it is stopping'], takenIds: [] });
    vi.advanceTimersByTime(250);
    expect([first.starts, first.others]).toEqual([2, ['broker 10001: it is stopping']]);
  });

  test('restarts nothing once it is stopping', async () => {
    const { first, second, stop, ended } = machine();
    second().end('killed');
    stop.abort();
    expect(await ended).toBeUndefined();
    expect([first.isRunning, second().starts, vi.getTimerCount()]).toEqual([false, 1, 0]);
  });

  test('stops all processes if one keeps failing', async () => {
    const { first, second, ended } = machine();
    for (let failure = 0; failure < 6; failure++) {
      second().end('failed', 'the disk failed');
      await vi.advanceTimersByTimeAsync(4000);
    }
    expect(await ended).toBe('Broker 10001 failed 6 times in a row, so all brokers of this machine were stopped: the disk failed');
    expect([first.isRunning, second().starts]).toEqual([false, 6]);
  });

  test('kills a process that hangs, and starts it again', () => {
    const { first, second } = machine();
    second().serve();
    vi.advanceTimersByTime(SILENT_SECONDS * 1000);
    expect(first.others).toEqual(['broker 10001: its process is not responding']);
    vi.advanceTimersByTime((HUNG_SECONDS - SILENT_SECONDS + 1) * 1000);
    expect([first.starts, second().starts]).toEqual([1, 2]);
  });

  test('does not kill a process that takes long to open its data', () => {
    const { first } = machine();
    first.say({ type: 'stoppable' });
    vi.advanceTimersByTime(2 * HUNG_SECONDS * 1000);
    expect([first.isRunning, first.starts]).toEqual([true, 1]);
  });

  test('does not kill a process that keeps reporting, and forgets its failures after a while', () => {
    const { first, second } = machine();
    for (let life = 1; life <= 8; life++) {
      second().serve();
      for (let ms = 0; ms <= Math.max(STEADY_MS, HUNG_SECONDS * 1000); ms += 1000) {
        second().say({ type: 'status', reasons: [], takenIds: [] });
        vi.advanceTimersByTime(1000);
      }
      expect([second().starts, first.others]).toEqual([life, []]);
      second().end('killed');
      vi.advanceTimersByTime(250);
    }
  });

  test('stops all processes at once if a port is in use at the first start', async () => {
    const { first, second, ended } = machine();
    second().say({ type: 'failed', message: 'the port is taken', code: 'LISTENER' });
    second().end('failed', 'the port is taken');
    await vi.advanceTimersByTimeAsync(250);
    expect([first.isRunning, second().starts]).toEqual([false, 1]);
    expect(await ended).toBe('Broker 10001 cannot start, so all brokers of this machine were stopped: the port is taken');
  });

  test('fails if a process has to be killed during shutdown', async () => {
    const { second, stop, ended } = machine();
    second().stop = second().kill;
    stop.abort();
    expect(await ended).toBe('Broker 10001 did not stop cleanly: SIGKILL');
  });

  test('records a removal, does not wait for that process, and exits cleanly after the last removal', async () => {
    const { first, second, ended } = machine();
    for (const child of [second(), first]) {
      child.say({ type: 'removed' });
      child.end('stopped');
      await vi.advanceTimersByTimeAsync(1000);
      expect([child.starts, first.others]).toEqual([1, []]);
    }
    expect(await ended).toBeUndefined();
    expect(findProcesses(directory.path).removed.toSorted()).toEqual([1, 10_001]);
  });

  test('adds a new process once the first one has joined', () => {
    const { first, children } = machine([]);
    first.say({ type: 'status', reasons: ['it is not registered yet'], takenIds: [] });
    expect([children.size, first.others]).toEqual([1, ['broker 10001: it is waiting for the first process']]);
    first.serve();
    expect(children.size).toBe(2);
  });

  test("never gives a new process the id of another machine's broker", async () => {
    const { first, children, ended } = machine([]);
    first.serve([10_001]);
    expect(await ended).toContain('would be broker 10001, but the cluster has that broker on another machine');
    expect([children.size, first.isRunning]).toEqual([1, false]);
  });
});

test('a supervisor imports no broker code except the configuration', () => {
  const source = join(import.meta.dirname, '../../src');
  const loaded = new Set(['cli/commands/start.ts', 'server/processes/supervisor.ts']);
  for (const file of loaded) {
    for (const [, target = ''] of readFileSync(join(source, file), 'utf8').matchAll(/^import (?!type )[^;]*?'(\.[^']+)';/gm))
      loaded.add(join(dirname(file), target));
  }
  expect(loaded).toContain('broker/config/config.ts');
  expect([...loaded].filter((file) => /^(?:broker\/(?!config)|raft|rpc|kafka|http|gen|controller)/.test(file))).toEqual([]);
});
