import { FlotillaError } from '../base/errors.ts';

/**
 * Throws if the runtime is older than Node 22. It checks for the needed features and not for the version, so that other runtimes and
 * polyfills pass.
 * @param user the entry point that needs Node 22, for the error message
 * @throws FlotillaError UNSUPPORTED_VERSION
 */
export function needNode22(user: string): void {
  if ('withResolvers' in Promise && 'groupBy' in Map) return;
  throw new FlotillaError('UNSUPPORTED_VERSION', `${user} needs Node 22 or newer, and this is Node ${process.versions.node}.`);
}
