import { expect, it } from 'vitest';
import { storedBytesOf } from '../../../connectors/jdbc/mysql/native-types.ts';
import { literal } from '../../../connectors/jdbc/mysql/sql.ts';
import { Zone } from '../../../connectors/jdbc/time.ts';

it('writes the year 1 BC as the year 0, and refuses earlier ones', () => {
  expect(literal('0001-01-01 BC', 'date', new Zone())).toBe("'0000-01-01'");
  expect(literal('0001-01-01T10:00:00 BC', 'timestamp', new Zone())).toBe("'0000-01-01T10:00:00'");
  for (const type of ['date', 'timestamp', 'timestamptz'])
    expect(() => literal('0044-03-15 BC', type, new Zone())).toThrow('before the year 0');
});

it('refuses a closed path, which would become an open one', () => {
  expect(() => storedBytesOf({ wkb: Buffer.alloc(9), extensions: new Map([['closed', 'true']]) })).toThrow('text.types=path');
});
