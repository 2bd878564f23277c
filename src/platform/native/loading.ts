/** Explains why a package with native code does not load. */
import { messageOf } from '../../base/errors.ts';

/** The most causes of an error to follow, because the chain may be a cycle. */
const MAX_CAUSES = 16;

/** Returns sentences that name the package, the cause of `error`, and what to do. */
export function explainLoadFailure(name: string, error: unknown, platform: string = process.platform): string {
  const cause = firstLineOf(decisiveCause(error));
  const isInstalled = !cause.startsWith(`Cannot find module '${name}'`);
  const remedy = isInstalled ? repairOn(platform) : `Run \`npm install ${name}\`.`;
  return `The package ${name} does not load: ${cause.replace(/\.?$/, '.')} ${remedy}`;
}

/**
 * Picks the most useful error from the `cause` chain of a failed load. A package's loader tries several native files, and chains their
 * errors below a generic message. Most of those files are not meant to exist, so an error other than "not found" is the real cause. If all
 * are "not found", the first that names a package shows which build is missing.
 */
function decisiveCause(error: unknown): unknown {
  const causes: unknown[] = [];
  for (let at = causeOf(error); at !== undefined && causes.length < MAX_CAUSES; at = causeOf(at)) causes.push(at);
  const isNotFound = (each: unknown) => messageOf(each).startsWith('Cannot find module');
  const isOwnBuild = (each: unknown) => /^Cannot find module '(?!\.)(?!.*wasm32)/.test(messageOf(each));
  return causes.find((each) => !isNotFound(each)) ?? causes.find(isOwnBuild) ?? error;
}

function causeOf(error: unknown): unknown {
  return (error as { readonly cause?: unknown } | null | undefined)?.cause;
}

function firstLineOf(error: unknown): string {
  return messageOf(error).split('\n', 1)[0]?.trim() ?? '';
}

function repairOn(platform: string): string {
  const reinstall = 'node_modules and install again on this machine, without --omit=optional or --ignore-scripts.';
  return platform === 'win32'
    ? `Install the Visual C++ Redistributable. If that does not help, delete ${reinstall}`
    : `Delete ${reinstall}`;
}
