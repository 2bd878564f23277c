import { expect, onTestFinished, test, vi } from 'vitest';
import { FlotillaError } from '../../../src/base/errors.ts';
import type { Client } from '../../../src/client/index.ts';
import { nodeEnvironment } from '../../../src/platform/environment.ts';
import { ANONYMOUS } from '../../../src/security/principal.ts';
import { Callers, REMEMBER_MS } from '../../../src/worker/http/callers.ts';

/** Its metadata lists brokers 1 and 2 as alive, although those in `down` are not. */
function principalWith(down: readonly number[], listeners: string): Promise<string> {
  const mockAdmin = {
    whoAmI: async () => ({ principal: ANONYMOUS }),
    metadata: async () => ({ brokers: [1, 2].map((brokerId) => ({ brokerId, alive: true })) }),
    async describeConfigs({ brokerId }: { brokerId: number }) {
      if (down.includes(brokerId)) throw new FlotillaError('INVALID_REQUEST', `Broker ${brokerId} is down.`);
      return { configs: [{ key: 'listeners', value: listeners }] };
    },
  };
  const callers = new Callers({ connectAs: () => Promise.reject(new Error('No login is tried.')), tls: undefined });
  const credentials = { authorization: undefined, certificate: undefined };
  return callers
    .loginOf(credentials, { admin: mockAdmin } as unknown as Client, new AbortController().signal)
    .then(({ principal }) => principal);
}

test('a broker that has just gone down does not decide whether callers need a login', async () => {
  expect(await principalWith([1], 'PLAINTEXT://:1')).toBe(ANONYMOUS);
  await expect(principalWith([1], 'SASL_SSL://:1')).rejects.toMatchObject({ status: 403 });
});

test('if all are down, the caller is told to try again', async () => {
  await expect(principalWith([1, 2], 'PLAINTEXT://:1')).rejects.toMatchObject({ code: 'BROKER_NOT_AVAILABLE', retriable: true });
});

test('a login in use is checked again before it expires, so no call waits, and a revoked one ends', async () => {
  const clock = vi.spyOn(nodeEnvironment, 'monotonicMs').mockReturnValue(1);
  onTestFinished(() => clock.mockRestore());
  const clientOf = (principal: string) => ({ admin: { whoAmI: async () => ({ principal }) }, close: async () => {} }) as unknown as Client;
  const renewal = Promise.withResolvers<Client>();
  const connectAs = vi.fn(() => renewal.promise).mockResolvedValueOnce(clientOf('User:alice'));
  const callers = new Callers({ connectAs, tls: undefined });
  const credentials = { authorization: 'Bearer token', certificate: undefined };
  const identify = () =>
    callers.loginOf(credentials, clientOf('User:worker'), new AbortController().signal).then(({ principal }) => principal);
  await identify();
  clock.mockReturnValue(REMEMBER_MS - 10);
  expect([await identify(), await identify(), connectAs.mock.calls.length]).toEqual(['User:alice', 'User:alice', 2]);
  renewal.reject(new FlotillaError('SASL_AUTHENTICATION_FAILED', 'The token was revoked.'));
  await expect.poll(() => identify().catch(({ status }) => status)).toBe(401);
});
