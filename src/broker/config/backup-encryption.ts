/**
 * Decides whether backups may be made without an encryption key. A backup has the passwords of connectors and links, and users'
 * credentials, so the operator must give a key, or choose `none`.
 */
import { FlotillaError } from '../../base/errors.ts';
import { parseStoreUrl } from '../../base/store-url.ts';
import { CONFIGS_TOPIC } from '../../contracts/connect-state.ts';
import { SAFE_DEFAULTS_LEVEL } from '../../metadata/feature-levels.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import type { BrokerConfig } from './config.ts';

type StoreSettings = Pick<BrokerConfig, 'remote' | 'store'>;

export type EncryptionFacts = Pick<MetadataImage, 'featureLevel' | 'topicIds' | 'links' | 'security'>;

/** Refuses to set up a new broker whose backups would go to a bucket without a key. @throws INVALID_CONFIG. */
export function checkEncryptionOfNewBroker(config: StoreSettings): void {
  if (config.remote.backupIntervalMs > 0 && config.store.encryption === 'unset' && !usesFolder(config)) throw missingKeyError();
}

/**
 * Refuses backups without a key, with two exceptions. Below feature level 18, a cluster continues its backups (`hasBackups`), because it
 * must not lose them in an upgrade. And a cluster that stores no password may use a folder, which only the brokers' user can read.
 * @throws INVALID_CONFIG.
 */
export function checkEncryption(config: StoreSettings, image: EncryptionFacts, hasBackups: boolean): void {
  if (lacksKey(config, image) && !(hasBackups && image.featureLevel < SAFE_DEFAULTS_LEVEL)) throw missingKeyError();
}

/** Refuses the image's feature level if it would stop the cluster's scheduled backups. @throws FEATURE_UPDATE_FAILED. */
export function checkEncryptionAtLevel(config: StoreSettings, image: EncryptionFacts): void {
  if (config.remote.backupIntervalMs === 0 || !lacksKey(config, image)) return;
  throw new FlotillaError('FEATURE_UPDATE_FAILED', `Level ${image.featureLevel} would stop the backups. ${missingKeyError().message}`);
}

function lacksKey(config: StoreSettings, image: EncryptionFacts): boolean {
  return config.store.encryption === 'unset' && (!usesFolder(config) || mayHavePasswords(image));
}

export function missingKeyError(): FlotillaError {
  const reason = "Backups need an encryption key, because they contain connectors' passwords and users' credentials.";
  const advice = 'On every broker, set flotilla.remote.storage.encryption.keys to the output of `openssl rand -base64 32`, and restart it.';
  return new FlotillaError('INVALID_CONFIG', `${reason} ${advice} To store backups unencrypted, set it to none.`);
}

function usesFolder({ remote: { url } }: StoreSettings): boolean {
  return url !== undefined && parseStoreUrl(url, 'flotilla.remote.storage.url').kind === 'file';
}

function mayHavePasswords({ topicIds, links, security }: EncryptionFacts): boolean {
  return topicIds.has(CONFIGS_TOPIC) || links !== undefined || security.users.size > 0;
}
