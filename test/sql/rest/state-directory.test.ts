import { chmodSync } from 'node:fs';
import { relative } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { NodeDisk } from '../../../src/platform/disk/disk.ts';
import { claimFolder, stateDirectory } from '../../../src/worker/sql/state-directory.ts';
import { TemporaryDirectory } from '../../processes.ts';

it('clusters and workers never share a folder, and a worker finds its own again', async () => {
  using root = new TemporaryDirectory();
  const claim = (cluster: string) => claimFolder(new NodeDisk(), root.path, cluster);
  const held = [await claim('a'), await claim('a'), await claim('b')];
  await held[0]?.lock.release();
  const again = await claim('a');
  const names = [...held, again].map(({ directory }) => relative(root.path, directory).split(/[\\/]/).slice(0, 2).join(' '));
  expect(names).toEqual(['a worker-1', 'a worker-2', 'b worker-1', 'a worker-1']);
  for (const { lock } of [...held.slice(1), again]) await lock.release();
});

it.skipIf(process.platform === 'win32')('the default directory must be closed to other users', async () => {
  using temporary = new TemporaryDirectory();
  vi.stubEnv('TMPDIR', temporary.path);
  onTestFinished(() => void vi.unstubAllEnvs());
  await (await claimFolder(new NodeDisk(), undefined, 'a')).lock.release();
  chmodSync(stateDirectory(undefined), 0o777);
  await expect(claimFolder(new NodeDisk(), undefined, 'a')).rejects.toThrow(/Other users.*flotilla\.sql\.state\.dir/);
});
