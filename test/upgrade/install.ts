import { cached } from '../interop/cache.ts';
import { checkOut, type Release } from './releases.ts';

/** Returns a directory with a release's sources and the libraries that it locks. The first call for a release installs them. */
export function install({ commit }: Release): Promise<string> {
  const options = ['--omit=dev', '--workspaces=false', '--ignore-scripts', '--no-audit', '--no-fund'];
  return cached(`flotilla-${commit}`, (directory) => ['npm', 'ci', '--prefix', checkOut(commit, directory), ...options]);
}
