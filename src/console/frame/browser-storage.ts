/** Browser storage for the console. If the browser refuses storage, the values are lost at each reload. */

type StorageArea = 'sessionStorage' | 'localStorage';

/** Consoles of several clusters may share an origin behind a proxy. */
const keyOf = (name: string) => `flotilla:${location.pathname}:${name}`;

export function readStored(area: StorageArea, name: string): string | undefined {
  try {
    return window[area].getItem(keyOf(name)) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Passing undefined removes the value. */
export function writeStored(area: StorageArea, name: string, value: string | undefined): void {
  try {
    if (value === undefined) window[area].removeItem(keyOf(name));
    else window[area].setItem(keyOf(name), value);
  } catch {
    // Storage is disabled or full.
  }
}
