import { createRequire } from 'node:module';
import { FlotillaError } from '../base/errors.ts';

const require = createRequire(import.meta.url);

/**
 * Loads a CommonJS package that the application installs only if it needs it. Loading is synchronous, so callers can be too.
 * @param user the feature that needs the package, for the error message
 * @throws FlotillaError INVALID_REQUEST if the package is not installed
 */
export function optionalPackage<Exports>(name: 'avsc' | 're2js', user: string): Exports {
  try {
    // Require the packages by literal names, so that a bundler includes them. Because the calls are inside `try`, a bundler does not fail
    // if a package is missing.
    return (name === 'avsc' ? require('avsc') : require('re2js')) as Exports;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw cause;
    throw new FlotillaError('INVALID_REQUEST', `${user} needs the package ${name}. Run \`npm install ${name}\`.`, { cause });
  }
}
