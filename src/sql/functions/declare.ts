/** Short ways to declare functions. Aggregates have more in their folder. */
import type { SqlType } from '../types.ts';
import type { CallSite, ScalarBody, ScalarOverload, SqlFunction } from './definition.ts';

/** Returns what declares the scalar functions of one category. */
export function scalarsOf(category: string): (name: string, doc: string, ...overloads: ScalarOverload[]) => SqlFunction {
  return (name, doc, ...overloads) => ({ kind: 'scalar', name, doc, category, overloads });
}

/** An overload whose body is the same for every call. */
export function overload(signature: string, body: ScalarBody): ScalarOverload {
  return { signature, create: () => body };
}

/** An overload whose body depends on the call's types, constants or host. */
export function perCall(signature: string, create: ScalarOverload['create'], resultOf?: ScalarOverload['resultOf']): ScalarOverload {
  return { signature, create, resultOf };
}

/** The same overload, but its body also gets null arguments. */
export function withNulls(given: ScalarOverload): ScalarOverload {
  return { ...given, takesNulls: true };
}

export function firstType({ types }: CallSite): SqlType {
  return types[0] as SqlType;
}

/** No user can set it. It is added to the settings of a stored plan without `rules`. */
export const FIRST_RULES = 'flotilla.first.rules';

/** Whether the call must give what the first release gave. `plan/versions.ts` lists the functions that ask. */
export function hasFirstRules({ settings }: CallSite): boolean {
  return settings[FIRST_RULES] !== undefined;
}
