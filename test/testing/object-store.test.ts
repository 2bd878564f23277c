import { expect, test } from 'vitest';
import { SimStores } from '../../src/testing/world/object-store.ts';
import { VirtualEnvironment } from '../../src/testing/world/virtual-environment.ts';

const { signal } = new AbortController();

function opened() {
  const environment = Object.assign(VirtualEnvironment.standalone(), { name: 'broker-1' });
  const store = new SimStores(1).at('s3://sim/test');
  return { environment, time: environment.time, store, client: store.open(environment) };
}

test('a slow write takes effect after its sender has died, with the bytes that its parts have then, and is not answered', async () => {
  const { environment, time, store, client } = opened();
  store.inject({ kind: 'slow', delayMs: 1_000 });
  const part = Uint8Array.of(1);
  const put = client.put('a', [part], signal);
  environment.kill();
  await time.run(900);
  expect(store.keys()).toEqual([]);
  part[0] = 2;
  await expect(time.settle(put, 10_000)).rejects.toThrow('Still waiting');
  expect(store.objects.get('a')?.bytes).toEqual(Uint8Array.of(2));
  expect(store.changes.map(({ request, key, by }) => `${by.name} ${request} ${key}`)).toEqual(['broker-1 put a']);
});

test.for([
  { fault: { kind: 'down' }, answer: 'unavailable', keys: [] },
  { fault: { kind: 'refused' }, answer: 'refused', keys: [] },
  { fault: { kind: 'hang' }, answer: undefined, keys: [] },
  { fault: { kind: 'ambiguous', delayMs: 500 }, answer: 'unavailable', keys: ['a'] },
  { fault: { kind: 'forgets' }, answer: 'ok', keys: [] },
  { fault: { kind: 'down', host: 'broker-2' }, answer: 'ok', keys: ['a'] },
  { fault: { kind: 'down', requests: ['get'] }, answer: 'ok', keys: ['a'] },
] as const)('a write under $fault', async ({ fault, answer, keys }) => {
  const { time, store, client } = opened();
  store.inject(fault);
  const answers: string[] = [];
  client.put('a', [], signal).then(
    () => answers.push('ok'),
    ({ reason }) => answers.push(reason),
  );
  await time.run(1_000);
  expect([answers[0], store.keys(), store.requests.put]).toEqual([answer, keys, 1]);
});
