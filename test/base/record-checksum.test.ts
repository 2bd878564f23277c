import { expect, it } from 'vitest';
import { recordChecksum } from '../../src/base/record-checksum.ts';

it.each(['é', Buffer.from('é')])('keeps the checksum that sinks and checkpoints have stored, for %o', (key) => {
  expect(recordChecksum({ timestamp: 5, key, value: null, headers: [{ key: 'h', value: '' }] })).toBe(356603895);
});
