/** Reads the object store's settings for a command that runs no broker. */
import { must } from '../../base/assert.ts';
import { FlotillaError } from '../../base/errors.ts';
import { allOf } from './names.ts';
import { storeUrlOf } from './remote.ts';
import { type ConfigSources, readSettings, rowOf } from './sources.ts';
import { type StoreConfig, storeConfig } from './store.ts';
import { parseConfigValue } from './value.ts';

/**
 * Reads the object store's settings from a configuration file, the environment and `--set`. These may hold a broker's whole configuration,
 * or only the store's settings. `url` is flotilla.remote.storage.url. Throws INVALID_CONFIG.
 */
export function loadStoreConfig(sources: ConfigSources): StoreConfig & { readonly url: string | undefined } {
  // Supply a placeholder node.id, which readSettings requires and a command does not have.
  const { settings, problems } = readSettings({ ...sources, set: ['node.id=0', ...(sources.set ?? [])] });
  if (problems.length > 0) throw new FlotillaError('INVALID_CONFIG', allOf(problems));
  const text = (key: string) => {
    const setting = settings.find((each) => each.key === key);
    const given = setting?.secret?.reveal() ?? setting?.value;
    return given === undefined ? undefined : parseConfigValue(must(rowOf(key), 'a setting has a row', key), given)?.toString();
  };
  return { ...storeConfig(text), url: storeUrlOf(text('flotilla.remote.storage.url')) };
}
