import { spawnSync } from 'node:child_process';
import { readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';
import { TemporaryDirectory } from '../processes.ts';

const directory = new TemporaryDirectory();
afterAll(() => directory[Symbol.dispose]());
// The unit names a clone's path without quotes, so it gets a link to this one, whose own path may have spaces.
symlinkSync(root, directory.join('flotilla'));
const analyze = (...args: string[]) => spawnSync('systemd-analyze', args, { encoding: 'utf8' });

describe.each(['flotilla.service', 'flotilla-worker.service'])('%s', (name) => {
  const unit = readFileSync(join(root, 'deploy/systemd', name), 'utf8').replaceAll('/opt/flotilla', directory.join('flotilla'));

  test('systemd finds nothing wrong with the unit', () => {
    const path = directory.join(name);
    // It looks for the command that the unit starts.
    writeFileSync(path, unit);
    expect(analyze('verify', path)).toMatchObject({ status: 0, stderr: '' });
  });

  test("the unit's command runs with the Node on its PATH", () => {
    const [, command = ''] = /^ExecStart=(.*) (?:start|worker) /m.exec(unit) ?? [];
    const [file = '', ...args] = command.split(' ');
    expect(spawnSync(file, [...args, '--help'], { env: { PATH: dirname(process.execPath) }, encoding: 'utf8' })).toMatchObject({
      status: 0,
      stderr: '',
    });
  });
});
