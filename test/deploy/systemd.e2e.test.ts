import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../../scripts/repository.ts';

// Where the unit has its clone, this one is.
const unit = readFileSync(join(root, 'deploy/systemd/flotilla.service'), 'utf8').replaceAll('/opt/flotilla', root);
const analyze = (...args: string[]) => spawnSync('systemd-analyze', args, { encoding: 'utf8' });

test('systemd finds nothing wrong with the unit', () => {
  const directory = mkdtempSync(join(tmpdir(), 'flotilla-unit-'));
  try {
    const path = join(directory, 'flotilla.service');
    // It looks for the command that the unit starts.
    writeFileSync(path, unit);
    expect(analyze('verify', path)).toMatchObject({ status: 0, stderr: '' });
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
});

test('the unit starts even if Node is not on PATH', () => {
  const [, command = ''] = /^ExecStart=(.*) start /m.exec(unit) ?? [];
  const [file = '', ...args] = command.split(' ');
  expect(spawnSync(file, [...args, '--help'], { env: { PATH: '/nowhere' }, encoding: 'utf8' })).toMatchObject({ status: 0, stderr: '' });
});
