import { expect, it, vi } from 'vitest';
import type { FlotillaError } from '../../../src/base/errors.ts';
import { TransactionLink } from '../../../src/broker/rpc/transaction-link.ts';
import { PEER_CALL_MS } from '../../../src/broker/transactions/peer.ts';
import type { RpcChannel } from '../../../src/rpc/types.ts';
import { ManualEnvironment, settled } from '../manual-environment.ts';

it('a call to a broker that hangs fails in time although no other call follows, and its stream is dropped', async () => {
  const environment = new ManualEnvironment();
  const stream = { send: () => true, cancel: vi.fn() };
  const link = new TransactionLink(environment, () => ({ stream: () => stream }) as unknown as RpcChannel);
  const codes: string[] = [];
  environment.advance(1);
  link
    .peer()
    .abort('pay', 0)
    .catch(({ code }: FlotillaError) => codes.push(code));
  for (let step = 0; step < 4; step++) {
    environment.advance(PEER_CALL_MS / 2);
    await settled();
  }
  expect([codes, stream.cancel.mock.calls.length, environment.timers]).toEqual([['NETWORK_EXCEPTION'], 1, 0]);
});
