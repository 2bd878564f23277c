import { createRequire } from 'node:module';
import { FlotillaError } from '../../base/errors.ts';
import { explainLoadFailure } from './loading.ts';

const require = createRequire(import.meta.url);

/**
 * Returns the package `level`, which is LevelDB through the native package `classic-level`.
 * @param need a sentence that says what needs LevelDB, for the error message
 * @throws FlotillaError NATIVE_LIBRARY if the package does not load
 */
export function levelLibrary(need: string): typeof import('level') {
  try {
    return require('level');
  } catch (cause) {
    const build = 'Where classic-level has no build, as on Alpine for arm64, the installation needs python3, make and g++.';
    throw new FlotillaError('NATIVE_LIBRARY', `${need} ${explainLoadFailure('level', cause)} ${build}`, { cause });
  }
}
