import { expect, it } from 'vitest';
import { checkEncryption, checkEncryptionOfNewBroker } from '../../../src/broker/config/backup-encryption.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import { BALANCER_LEVEL, SAFE_DEFAULTS_LEVEL } from '../../../src/metadata/feature-levels.ts';

const load = (...set: string[]) =>
  loadConfig({ set: ['node.id=1', 'flotilla.remote.storage.url=s3://acme/flotilla', 'flotilla.backup.interval.ms=1m', ...set] });

it('a new broker needs a key or none', () => {
  expect(() => checkEncryptionOfNewBroker(load())).toThrow(/need an encryption key/);
  expect(() => checkEncryptionOfNewBroker(load('flotilla.remote.storage.encryption.keys=none'))).not.toThrow();
});

it.each([undefined, BALANCER_LEVEL])('a cluster formed at level %s continues its backups, and begins none', (formedAtLevel) => {
  const image = { ...emptyImage, featureLevel: SAFE_DEFAULTS_LEVEL, formedAtLevel };
  expect(() => checkEncryption(load(), image, true)).not.toThrow();
  expect(() => checkEncryption(load(), image, false)).toThrow(/need an encryption key/);
});

it('a new cluster does not continue its backups once the setting is removed', () => {
  expect(() => checkEncryption(load(), { ...emptyImage, formedAtLevel: SAFE_DEFAULTS_LEVEL }, true)).toThrow(/need an encryption key/);
});
