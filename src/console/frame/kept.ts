/** What the browser keeps for the console. Browsers may refuse storage; the console then forgets at each reload. */

type Place = 'sessionStorage' | 'localStorage';

/** Consoles of several clusters may share an origin behind a proxy. */
const keyOf = (name: string) => `flotilla:${location.pathname}:${name}`;

export function kept(place: Place, name: string): string | undefined {
  try {
    return window[place].getItem(keyOf(name)) ?? undefined;
  } catch {
    return undefined;
  }
}

/** Undefined removes it. */
export function keep(place: Place, name: string, value: string | undefined): void {
  try {
    if (value === undefined) window[place].removeItem(keyOf(name));
    else window[place].setItem(keyOf(name), value);
  } catch {
    // Refused or full.
  }
}
