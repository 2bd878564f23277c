import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { runNode } from '../../scripts/checks/process-group.ts';

test.each([
  [0, true],
  [3, false],
])('exit code %i gives %s', async (code, succeeded) => {
  expect(await runNode('.', ['-e', `process.exit(${code})`], new AbortController().signal, 'SIGTERM')).toBe(succeeded);
});

test('an interruption ends a program without children', async () => {
  const interruption = new AbortController();
  const running = runNode('.', ['-e', 'setInterval(Date, 1000)'], interruption.signal, 'SIGKILL');
  interruption.abort();
  expect(await running).toBe(false);
});

test('an interruption also ends the processes that the program started', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  // The worker's connection stays open for as long as it lives.
  const worker = `net.connect(${(server.address() as AddressInfo).port}, '127.0.0.1')`;
  const program = `child_process.spawn(process.execPath, ['-e', ${JSON.stringify(worker)}])`;
  const interruption = new AbortController();
  const running = runNode('.', ['-e', program], interruption.signal, 'SIGTERM');
  const [socket] = (await once(server, 'connection')) as [Socket];
  onTestFinished(() => void socket.destroy());
  const closed = once(socket, 'close');
  interruption.abort();
  expect(await running).toBe(false);
  await closed;
});
