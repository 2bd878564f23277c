import fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';

const { O_DIRECT, O_WRONLY } = fs.constants;

/** Not every file system has O_DIRECT: tmpfs before Linux 6.6 does not. */
export function hasDirect(): boolean {
  const path = join(tmpdir(), `flotilla-direct-${process.pid}`);
  try {
    fs.closeSync(fs.openSync(path, O_WRONLY | fs.constants.O_CREAT | O_DIRECT));
    return process.platform === 'linux';
  } catch {
    return false;
  } finally {
    fs.rmSync(path, { force: true });
  }
}
