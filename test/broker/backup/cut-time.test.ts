import { expect, it } from 'vitest';
import { timeOfId } from '../../../src/bucket/keys.ts';
import { Cut } from '../../../src/features/backups/backup/cut.ts';

function cutAt(orderMs: number, wallMs: number): Cut {
  const mockContext = { metadata: { image: { brokers: new Map() } }, environment: { wallMs: () => wallMs, uint32: () => 1 } };
  return new Cut(mockContext as never, {} as never, orderMs, new Map());
}

it('a backup has the time of its id, although the clock has ticked since the id was chosen', () => {
  const { id, timeMs } = cutAt(679, 680);
  expect([timeOfId(id), timeMs]).toEqual([679, 679]);
});

it('a backup claims no time in the future if an earlier id is ahead of the clock', () => {
  expect(cutAt(9_000, 680).timeMs).toBe(680);
});
