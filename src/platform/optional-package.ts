import { createRequire } from 'node:module';
import { FlotillaError } from '../base/errors.ts';

const require = createRequire(import.meta.url);

/**
 * A CommonJS package that the application installs if it needs it. It is loaded at once, so that what needs it can stay synchronous.
 * @param user what needs it, for the message
 * @throws FlotillaError INVALID_REQUEST if it is not installed
 */
export function optionalPackage<Exports>(name: string, user: string): Exports {
  try {
    return require(name) as Exports;
  } catch (cause) {
    if ((cause as NodeJS.ErrnoException).code !== 'MODULE_NOT_FOUND') throw cause;
    throw new FlotillaError('INVALID_REQUEST', `${user} needs the package ${name}: run npm install ${name}`, { cause });
  }
}
