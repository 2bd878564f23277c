/** What these tests fetch from registries stays in a cache of the user's: it is large, and the same for a long time. */
import { existsSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { mkdir } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { Running } from './running.ts';

const CACHE = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'flotilla-interop');

/**
 * The directory of this name. When it is not there yet, a command makes it.
 * @param command gets the directory that it shall fill. Only what is whole gets its name.
 */
export async function cached(name: string, command: (directory: string) => readonly string[]): Promise<string> {
  const directory = join(CACHE, name);
  if (existsSync(directory)) return directory;
  await mkdir(CACHE, { recursive: true });
  const unfinished = mkdtempSync(join(CACHE, 'unfinished-'));
  const [file = '', ...args] = command(unfinished);
  const { code, out, err } = await new Running(file, args).finished;
  if (code !== 0) {
    rmSync(unfinished, { recursive: true });
    throw new Error(`${file} ${args.join(' ')}: exit ${code}: ${out}${err}`);
  }
  // Another run may have made it meanwhile.
  if (existsSync(directory)) rmSync(unfinished, { recursive: true });
  else renameSync(unfinished, directory);
  return directory;
}
