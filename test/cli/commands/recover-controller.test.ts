import { expect, onTestFinished, test, vi } from 'vitest';
import { StoppedController } from '../../../src/broker/membership/quorum-recovery.ts';
import { TemporaryDirectory } from '../../processes.ts';
import { flotilla } from '../command-line.ts';

test.each([
  { intact: true, recovered: false },
  { intact: false, recovered: false },
  { intact: true, recovered: true },
  { intact: false, recovered: true },
])('`controller recover --json` prints %j', async ({ intact, recovered }) => {
  using directory = new TemporaryDirectory();
  const log = { brokerId: 1, clusterId: 'c', lastIndex: 9, lastTerm: 2, commitIndex: 8, controllers: [1, 2, 3], topics: 4 };
  const stopped = { survivor: { ...log, intact }, recover: async () => {}, close: async () => {} };
  const open = vi.spyOn(StoppedController, 'open').mockResolvedValue(stopped as unknown as StoppedController);
  onTestFinished(() => open.mockRestore());
  const settings = ['--set', 'node.id=1', '--set', `log.dirs=${directory.path}`];
  const flags = recovered ? ['--accept-data-loss', '--yes'] : [];
  const outcome = await flotilla(['controller', 'recover', '--json', ...settings, ...flags]);
  expect([outcome.code, outcome.err]).toEqual([0, '']);
  expect(outcome.json).toEqual({ ...log, intact, recovered });
});
