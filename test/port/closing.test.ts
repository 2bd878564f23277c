import { expect, it } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { Caller, Echo, portWith } from './echo-protocol.ts';

async function busyPort() {
  const protocols = [new Echo('a', 'A '), new Echo('b', 'B ')] as const;
  const { ports, port } = await portWith({ protocols: () => protocols, log: silentLogger });
  const callers = [new Caller(port, 'A '), new Caller(port, 'B ')] as const;
  await Promise.all([callers[0].hears('a:A '), callers[1].hears('b:B ')]);
  const strange = [new Caller(port), new Caller(port, 'A')];
  while (ports.connections < 4) await new Promise(setImmediate);
  return { protocols, ports, callers, strange };
}

it('drops unidentified connections at once, waits for all protocols to finish, and then closes the rest', async () => {
  const { protocols, ports, callers, strange } = await busyPort();
  const closing = ports.close(1_000_000);
  await Promise.all(strange.map(({ closed }) => closed));
  protocols[0].quiet.resolve();
  callers[1].socket.write('still served');
  await callers[1].hears('still served');
  expect(ports.connections).toBe(2);
  protocols[1].quiet.resolve();
  await closing;
  await Promise.all(callers.map(({ closed }) => closed));
});

it('closes all connections when the timeout expires', async () => {
  const { ports, callers, strange } = await busyPort();
  await ports.close(1);
  expect(await Promise.all([...callers, ...strange].map(({ closed }) => closed))).toEqual(['a:A ', 'b:B ', '', '']);
});
