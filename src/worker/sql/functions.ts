/** Loads the modules of `flotilla.sql.functions`, for a worker and for `flotilla sql test`. */
import { realpathSync } from 'node:fs';
import { createRequire, registerHooks } from 'node:module';
import { resolve } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';
import { FlotillaError, sentenceOf } from '../../base/errors.ts';
import type { Functions } from '../../sql/functions/definition.ts';
import { BUILT_IN } from '../../sql/functions/index.ts';
import { isOwnFunction, sqlFunctionOf } from '../../sql/functions/user-defined.ts';
import * as api from '../../sql/index.ts';

const API = 'flotilla/sql';
const API_URL = 'flotilla:sql';

/** Checks the real path of a file before it is loaded, and throws to refuse it. */
type Check = (file: string) => void;

/**
 * The URLs of the operator's function modules and of everything that they have imported. Each maps to the check that is applied to the
 * files it imports.
 */
const loaded = new Map<string, Check>();
let isHooked = false;

/**
 * Returns the built-in functions, and those that the modules export. `check` gets the real path of every file before it is loaded, also of
 * a later import, and may throw. @throws FlotillaError INVALID_CONFIG
 */
export function loadFunctions(paths: readonly string[], check: Check = () => {}): Functions {
  const functions = new Map(BUILT_IN);
  const seen = new Set<unknown>();
  for (const path of paths) {
    try {
      const exported = loadExports(realpathSync(resolve(path)), check).filter(isOwnFunction);
      if (exported.length === 0) throw new Error(`It exports nothing that defineFunction or defineAggregate of ${API} has made.`);
      for (const own of exported) {
        if (seen.has(own)) continue;
        if (functions.has(own.name) && !functions.get(own.name)?.isStandard) throw new Error(`The function ${own.name} is defined twice.`);
        seen.add(own);
        functions.set(own.name, sqlFunctionOf(own));
      }
    } catch (cause) {
      throw new FlotillaError('INVALID_CONFIG', `The functions of ${path} cannot be loaded. ${sentenceOf(cause)}`, { cause });
    }
  }
  return functions;
}

/** Loads a module, and returns its exports, with lists and a default object flattened. It uses `require`: a bundle has no `import()`. */
function loadExports(file: string, check: Check): unknown[] {
  check(file);
  hook();
  loaded.set(pathToFileURL(file).href, check);
  const exports: Record<string, unknown> = Object(createRequire(file)(file));
  return [exports, ...Object.values(exports), ...Object.values(Object(exports['default']))].flat();
}

/**
 * Hooks the modules' imports. Each file is checked before it loads, and `flotilla/sql` resolves to this process's own module, which may be
 * in a bundle, so that the modules share its classes, such as Decimal.
 */
function hook(): void {
  if (isHooked) return;
  isHooked = true;
  Reflect.set(globalThis, Symbol.for(API_URL), api);
  const source = `export const { ${Object.keys(api).join(', ')} } = globalThis[Symbol.for('${API_URL}')];`;
  registerHooks({
    resolve(specifier, context, next) {
      const check = loaded.get(context.parentURL ?? '');
      if (check === undefined) return next(specifier, context);
      if (specifier === API) return { url: API_URL, format: 'module', shortCircuit: true };
      const resolved = next(specifier, context);
      if (resolved.url.startsWith('file:')) check(realpathSync(fileURLToPath(resolved.url)));
      loaded.set(resolved.url, check);
      return resolved;
    },
    load: (url, context, next) => (url === API_URL ? { format: 'module', source, shortCircuit: true } : next(url, context)),
  });
}
