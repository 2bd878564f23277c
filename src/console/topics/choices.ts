/** Preferences stored in the browser: favourites, hidden prefixes, named filters and decoders. */
import { readStored, writeStored } from '../frame/browser-storage.ts';
import { Store } from '../frame/store.ts';

/** A list in the browser's storage. A change in another tab shows at once, so that tabs do not overwrite each other. */
export function storedList<Item>(name: string, isItem: (item: unknown) => boolean): Store<readonly Item[]> {
  const read = (): Item[] => {
    try {
      return JSON.parse(readStored('localStorage', name) ?? '[]').filter(isItem);
    } catch {
      return [];
    }
  };
  const store = new Store<readonly Item[]>(read());
  store.listen(() => writeStored('localStorage', name, JSON.stringify(store.value)));
  addEventListener('storage', ({ key }) => key?.endsWith(`:${name}`) && store.set(read()));
  return store;
}

const isText = (item: unknown): boolean => typeof item === 'string';

export const hasTexts =
  (...fields: string[]) =>
  (item: unknown): boolean =>
    fields.every((field) => isText(Object(item)[field]));

export const favourites = storedList<string>('favourite topics', isText);
export const hiddenPrefixes = storedList<string>('hidden prefixes', isText);
