/** Each limit on waiting logins has all its room again after a flood, whether the logins succeeded, failed or were turned away. */
import { expect, it } from 'vitest';
import { FailedLogins, FREE_FAILURES, MAX_WAITING } from '../../../src/broker/access/logins/failed-logins.ts';
import { MAX_QUEUED, PasswordQueue } from '../../../src/broker/access/logins/password-queue.ts';
import { HttpGuard } from '../../../src/http/guard.ts';
import { ManualEnvironment } from '../manual-environment.ts';
import { basic, LoginRig, ORIGIN } from './login-rig.ts';

const BUSY = 'BROKER_NOT_AVAILABLE';

/** Starts all attempts at once. Resolves with the number that were not turned away. */
async function admitted(count: number, attempt: (at: number) => Promise<unknown>): Promise<number> {
  const outcomes = await Promise.allSettled(Array.from({ length: count }, (_, at) => attempt(at)));
  return outcomes.filter((outcome) => outcome.status === 'fulfilled' || outcome.reason.code !== BUSY).length;
}

it.each([
  ['name', 1, () => 'alice'],
  ['address', 1, (at: number) => `user-${at}`],
  ['all', 20, (at: number) => `user-${at}`],
] as const)('delayed logins fill the limit `%s` to the same number in every flood', async (limit, hosts, nameOf) => {
  const failed = new FailedLogins(new ManualEnvironment(), async () => {});
  const hostOf = (at: number) => `10.0.0.${at % hosts}`;
  for (let at = 0; at < hosts * (FREE_FAILURES + 1); at++) failed.failed(hostOf(at), 'root');
  for (let flood = 0; flood < 3; flood++)
    expect(await admitted(MAX_WAITING[limit] + 5, (at) => failed.turn(hostOf(at), nameOf(at)))).toBe(MAX_WAITING[limit]);
});

it('a flood for one name at one address leaves room for that name at another address, and for other names', async () => {
  const failed = new FailedLogins(new ManualEnvironment(), async () => {});
  const callers = [
    ['10.0.0.1', 'alice'],
    ['10.0.0.2', 'alice'],
    ['10.0.0.1', 'bob'],
  ] as const;
  for (const [host] of callers) for (let n = 0; n <= FREE_FAILURES; n++) failed.failed(host, 'root');
  const floods = callers.map(([host, name]) => admitted(MAX_WAITING.address + 1, () => failed.turn(host, name)));
  expect(await Promise.all(floods)).toEqual(Array(3).fill(MAX_WAITING.name));
});

it('the password queue takes the same number in every flood, from one address or many, also if the work fails', async () => {
  const queue = new PasswordQueue();
  const work = (at: number) => (at % 2 === 0 ? Promise.resolve() : Promise.reject(new Error('no thread')));
  // One password is being hashed while the others wait.
  for (const hosts of [1, 7, 2 * MAX_QUEUED, 1])
    expect(await admitted(MAX_QUEUED + 20, (at) => queue.run(`host-${at % hosts}`, () => work(at)))).toBe(MAX_QUEUED + 1);
});

it('HTTP admits hundreds of requests that bring one new password at once', async () => {
  const rig = new LoginRig();
  await rig.setUser('alice', 'secret');
  const guard = Object.assign(new HttpGuard(rig.config), { logins: rig.logins });
  const caller = { host: ORIGIN.host, certificate: undefined };
  const request = { authorization: basic('alice', 'secret'), signal: new AbortController().signal, caller };
  expect(await rig.settle(admitted(500, () => guard.loginOf(ORIGIN.listener, request)))).toBe(500);
});

it('HTTP lets the same number of logins wait after a flood of right, wrong or abandoned ones', async () => {
  const rig = new LoginRig(['flotilla.http.max.connections=64']);
  const guard = new HttpGuard(rig.config);
  guard.logins = rig.logins;
  let hosts = 0;
  const flood = async (password: string, isAbandoned = false) => {
    const abort = new AbortController();
    const request = { authorization: basic('carol', password), signal: abort.signal };
    const count = admitted(35, () =>
      guard.loginOf(ORIGIN.listener, { ...request, caller: { host: `host-${hosts++}`, certificate: undefined } }),
    );
    if (isAbandoned) abort.abort();
    return rig.settle(count);
  };
  const counts = [await flood('from the file'), await flood('guess'), await flood('guess', true), await flood('from the file')];
  expect(counts).toEqual(Array(4).fill(32));
});
