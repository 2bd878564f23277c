/** Tests commands against brokers that keep refusing records. The producer is a mock. */
import { afterEach, expect, it, vi } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import { waitLogger } from '../../../src/cli/connect.ts';
import type { Connect } from '../../../src/cli/session.ts';
import { LongWaits } from '../../../src/client/telemetry/long-waits.ts';
import { Deferred } from '../../../src/client/wait.ts';
import { flotilla } from '../command-line.ts';
import { ordersWith } from '../fake.ts';

afterEach(() => void vi.useRealTimers());

it.each([[['produce', 'orders']], [['bench', 'latency', '--topic', 'orders', '--rate', '0']]])(
  '%j says why it waits, and ends after an interrupt',
  async (argv) => {
    let interrupt = () => {};
    const connect: Connect = async (_bootstrap, _signal, _access, tell) => {
      const closed = new Deferred<never>();
      const close = async () => closed.reject(new FlotillaError('CLOSED', 'The record was not acknowledged.'));
      const send = () => {
        const waits = new LongWaits({ monotonicMs: () => 6_000, wallMs: () => 0 }, waitLogger(tell), () => 'writing to orders-0');
        for (let attempt = 0; attempt < 2; attempt++) waits.failed('orders-0', 'Too few replicas are in sync.', 0);
        vi.useFakeTimers({ toFake: ['setTimeout'] });
        interrupt();
        vi.advanceTimersByTime(5_000);
        vi.useRealTimers();
        return closed.promise;
      };
      const { admin } = await ordersWith().connect();
      return { admin, producer: () => ({ send, close, [Symbol.asyncDispose]: close }), [Symbol.asyncDispose]: async () => {} } as never;
    };
    const { code, err } = await flotilla(argv, { connect, stdin: 'one\n', interrupt: (stop) => (interrupt = stop) });
    expect(err).toContain('flotilla: Still retrying after 5 s: writing to orders-0. Last error: Too few replicas are in sync.\n');
    expect([code, err]).toEqual([1, expect.stringContaining('The record was not acknowledged.')]);
  },
);
