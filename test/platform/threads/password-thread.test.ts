import { readdirSync } from 'node:fs';
import { getPriority } from 'node:os';
import { expect, it } from 'vitest';
import { nodeCryptography } from '../../../src/platform/cryptography.ts';
import { threadedCryptography } from '../../../src/platform/threads/password-thread.ts';

it('salts like the calling thread, restarts after it dies, and rejects calls after close', async () => {
  const threaded = threadedCryptography();
  const salt = Buffer.from('salt');
  await expect(threaded.saltPassword('sha256', 'no iterations', salt, 0)).rejects.toMatchObject({ code: 'BROKER_NOT_AVAILABLE' });
  const both = (cryptography: typeof nodeCryptography) =>
    Promise.all((['sha256', 'sha512'] as const).map(async (name) => [...(await cryptography.saltPassword(name, 'pässword', salt, 10))]));
  expect(await both(threaded)).toEqual(await both(nodeCryptography));
  await threaded.close();
  await expect(both(threaded)).rejects.toMatchObject({ code: 'BROKER_NOT_AVAILABLE' });
});

it('runs at a lower priority, but not so low that a busy machine starves it', async () => {
  // Only Linux has per-thread priorities.
  if (process.platform !== 'linux') return;
  const threads = () => readdirSync('/proc/self/task').map(Number);
  const before = threads();
  const threaded = threadedCryptography();
  await threaded.saltPassword('sha256', 'password', Buffer.from('salt'), 1);
  const priorities = threads().flatMap((id) => (before.includes(id) ? [] : getPriority(id)));
  await threaded.close();
  expect(Math.max(...priorities)).toBe(Math.max(10, getPriority()));
});
