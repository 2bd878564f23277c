/** Opens real stores. Each kind's code is loaded when a URL first names it. */
import { messageOf } from '../../base/errors.ts';
import { type ObjectStore, type RemotePlatform, RemoteStorageError } from '../../base/object-store.ts';
import type { StoreSettings } from '../../base/store-settings.ts';
import { parseStoreUrl } from '../../base/store-url.ts';
import { AesCipher } from './cipher.ts';

/** The settings apply to every store that is opened. */
export function remotePlatform(settings: StoreSettings): RemotePlatform {
  const { encryptionKeys = [] } = settings;
  return {
    cipher: encryptionKeys.length === 0 ? undefined : new AesCipher(encryptionKeys),
    openStore: (url) =>
      openStore(url).catch((error: unknown) => {
        throw new RemoteStorageError('refused', messageOf(error));
      }),
  };
}

async function openStore(url: string): Promise<ObjectStore> {
  const location = parseStoreUrl(url);
  if (location.kind !== 'file') throw new Error(`This release cannot open ${location.url}.`);
  return new (await import('./folder.ts')).FolderStore(location.path);
}
