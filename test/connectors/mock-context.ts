/** A mock of a connector's context, for calling its code without a worker. Every host name resolves to this machine's loopback address. */
import { setTimeout as sleep } from 'node:timers/promises';
import { silentLogger } from '../../src/base/environment.ts';

export function mockContext(config: unknown): never {
  return {
    name: 'mock',
    config,
    log: silentLogger,
    signal: new AbortController().signal,
    clock: { wallMs: Date.now, monotonicMs: Date.now },
    sleep,
    warn() {},
    reportLoss() {},
    offset() {},
    offsets: () => [],
    address: async () => '127.0.0.1',
    realPath: async (path: string) => path,
    within: (_: number, __: string, promise: unknown) => promise,
  } as never;
}
