import { execFile } from 'node:child_process';
import { promisify } from 'node:util';

/** The programs run for seconds, so optimizing them and Go's own library would take longer than it saves. */
const QUICKLY = ['-gcflags=all=-N -l -dwarf=false', '-ldflags=-w'];

/** Builds programs of this folder into a directory. Go keeps modules and build results in its own caches. */
export async function buildGo(directory: string, programs: readonly string[]): Promise<void> {
  await promisify(execFile)('go', ['build', ...QUICKLY, '-o', directory, ...programs], { cwd: import.meta.dirname });
}
