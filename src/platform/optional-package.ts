import { createRequire } from 'node:module';
import type { RE2JS } from 're2js';
import { FlotillaError } from '../base/errors.ts';

const require = createRequire(import.meta.url);

/**
 * Loads the package `re2js`, which an application installs only if its JSON Schemas have patterns. Loading is synchronous, so callers can
 * be too.
 * @throws FlotillaError INVALID_REQUEST if the package is not installed
 */
export function loadRe2(): typeof RE2JS {
  try {
    // Because this call is inside `try`, a bundler does not fail if the package is missing.
    return (require('re2js') as typeof import('re2js')).RE2JS;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw cause;
    throw new FlotillaError('INVALID_REQUEST', 'A JSON Schema with patterns needs the package re2js. Run `npm install re2js`.', { cause });
  }
}
