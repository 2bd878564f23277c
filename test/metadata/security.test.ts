import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { applyRecords, emptyImage } from '../../src/metadata/apply.ts';
import { decodeImage, encodeImage } from '../../src/metadata/checkpoint.ts';
import { difference } from '../../src/metadata/difference.ts';
import { type SecurityRecord, securityCodec, withoutSecrets } from '../../src/metadata/security-records.ts';
import { decodeRecords, encodeRecords, MalformedRecordError, UnknownRecordError } from '../../src/rsm/codec.ts';
import { formed } from './arbitrary.ts';
import { credential, securityRecordFor, securityRecords, securityText } from './security-examples.ts';

const record = fc.tuple(fc.nat(100), fc.nat(100), fc.nat(100)).map(([a, b, c]) => securityRecordFor(a, b, c));
const records = fc.array(record, { maxLength: 30, size: 'max' });
const imageAfter = (all: readonly SecurityRecord[]) => applyRecords(emptyImage, 1, [...formed, ...all]).image;

test('records and checkpoints survive a round trip', async () => {
  await fc.assert(
    fc.property(records, (all) => {
      expect(decodeRecords(securityCodec, encodeRecords(securityCodec, all))).toEqual(all);
      const image = imageAfter(all);
      expect(securityText(decodeImage(encodeImage(image)).security)).toEqual(securityText(image.security));
    }),
    { numRuns: 50 },
  );
});

test('a map is replaced, and the delta reports a change, only if its content changed', async () => {
  await fc.assert(
    fc.property(records, record, (all, next) => {
      const before = imageAfter(all);
      const { image, changedSecurity } = applyRecords(before, 2, [next]);
      const kinds = ['users', 'acls', 'quotas', 'tokens'] as const;
      const replaced = kinds.filter((kind) => image.security[kind] !== before.security[kind]);
      const was = securityText(before.security);
      const is = securityText(image.security);
      expect(replaced).toEqual(kinds.filter((kind) => JSON.stringify(was[kind]) !== JSON.stringify(is[kind])));
      expect([changedSecurity, difference(before, image).changedSecurity]).toEqual([replaced.length > 0, replaced.length > 0]);
    }),
    { numRuns: 100 },
  );
});

test('a checkpoint remembers that there were users when none is left', () => {
  const removal = { type: 'removeCredential', user: 'a', mechanism: 'SCRAM-SHA-256' } as const;
  expect(imageAfter([removal]).security.hadUsers).toBe(false);
  const { security } = decodeImage(encodeImage(imageAfter([{ type: 'setCredential', user: 'a', credential: credential() }, removal])));
  expect([security.users.size, security.hadUsers]).toEqual([0, true]);
});

test('damaged bytes are read or refused, and never crash the reader', async () => {
  const bytes = encodeRecords(securityCodec, securityRecords);
  await fc.assert(
    fc.property(fc.nat(bytes.length - 1), fc.nat(255), (at, byte) => {
      try {
        decodeRecords(securityCodec, bytes.with(at, byte));
      } catch (error) {
        expect(error instanceof MalformedRecordError || error instanceof UnknownRecordError).toBe(true);
      }
    }),
  );
});

test('withoutSecrets removes salts and keys', () => {
  expect(JSON.stringify(securityRecords.map(withoutSecrets))).not.toMatch(/salt|storedKey|serverKey/);
});
