import { expect, it } from 'vitest';
import { checkEncryption, checkEncryptionAtLevel, checkEncryptionOfNewBroker } from '../../../src/broker/config/backup-encryption.ts';
import { loadConfig } from '../../../src/broker/config/config.ts';
import { emptyImage } from '../../../src/metadata/apply.ts';
import { MIN_FEATURE_LEVEL, SAFE_DEFAULTS_LEVEL } from '../../../src/metadata/feature-levels.ts';

const load = (...set: string[]) =>
  loadConfig({ set: ['node.id=1', 'flotilla.remote.storage.url=s3://acme/flotilla', 'flotilla.backup.interval.ms=1m', ...set] });

it('a new broker needs a key or none', () => {
  expect(() => checkEncryptionOfNewBroker(load())).toThrow(/need an encryption key/);
  expect(() => checkEncryptionOfNewBroker(load('flotilla.remote.storage.encryption.keys=none'))).not.toThrow();
});

it('a cluster at the level of the previous release continues its backups, and begins none', () => {
  const image = { ...emptyImage, featureLevel: MIN_FEATURE_LEVEL };
  expect(() => checkEncryption(load(), image, true)).not.toThrow();
  expect(() => checkEncryption(load(), image, false)).toThrow(/need an encryption key/);
});

const raised = { ...emptyImage, featureLevel: SAFE_DEFAULTS_LEVEL };

it('a cluster at level 18 does not continue its backups once the setting is removed', () => {
  expect(() => checkEncryption(load(), raised, true)).toThrow(/need an encryption key/);
});

it('level 18 is refused while it would stop the scheduled backups', () => {
  expect(() => checkEncryptionAtLevel(load(), raised)).toThrow(/Level 18 would stop the backups/);
  expect(() => checkEncryptionAtLevel(load('flotilla.remote.storage.encryption.keys=none'), raised)).not.toThrow();
  expect(() => checkEncryptionAtLevel(loadConfig({ set: ['node.id=1'] }), raised)).not.toThrow();
});
