import { expect, test } from 'vitest';
import { shown } from '../../../src/cli/commands/queue.ts';

test.each([
  ['JSON as it is', Buffer.from('{"to":"alice"}'), '{"to":"alice"}'],
  ['long text up to a whole character', Buffer.from(`a${'ü'.repeat(40)}`), `a${'ü'.repeat(29)}…`],
  ['no control characters', Buffer.from('a\n\x1b[2J'), 'a\\n\\u{1b}[2J'],
  ['other bytes in hex', Uint8Array.of(0xff, 0x41), '\\xff\\x41'],
])("a job's value shows %s", (_, bytes, expected) => {
  expect(shown(bytes)).toBe(expected);
});
