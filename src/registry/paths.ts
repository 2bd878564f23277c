/** Which paths belong to the registry. A broker asks this before it loads anything else of it. */
const ROOTS = /^\/(?:(?:subjects|schemas|config|mode|compatibility|contexts|associations)(?:\/|$)|v1\/metadata\/)/;

export function isRegistryPath(path: string): boolean {
  return ROOTS.test(path);
}
