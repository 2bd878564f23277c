import { expect, it } from 'vitest';
import { parseKeepRules } from '../../../src/broker/config/keep-rules.ts';
import type { BackupWithMarkers } from '../../../src/bucket/backup-listing.ts';
import { chooseScheduled } from '../../../src/features/backups/backup/schedule.ts';

const HOUR = 3_600_000;
const MONDAY = Date.parse('2027-01-04T00:00Z');

function backupAt(hour: number, storedAtHour = hour): BackupWithMarkers {
  const id = `${String(MONDAY + hour * HOUR).padStart(16, '0')}-0123456789abcdef`;
  return { id, modifiedMs: MONDAY + storedAtHour * HOUR, hasRoot: true, isPinned: false, isKept: false };
}

async function choose(backups: BackupWithMarkers[], rules: string, nowHour: number, flawed: BackupWithMarkers[] = []) {
  const chosen = await chooseScheduled(
    backups,
    parseKeepRules(rules.split(',')),
    MONDAY + nowHour * HOUR,
    async (each) => !flawed.includes(each),
  );
  return backups.filter(({ id }) => chosen.has(id));
}

it('keeps the first backup of each day and of each week, however often it runs', async () => {
  let kept: BackupWithMarkers[] = [];
  for (let hour = 5; hour < 30 * 24; hour++) kept = await choose([...kept, backupAt(hour)], '1d:3d,1w:3w', hour);
  expect(kept).toEqual([14, 21, 27, 28, 29].map((day) => backupAt(day * 24)));
});

it('also keeps the first whole backup of a period, even when that one later cannot be read', async () => {
  const backups = [1, 2, 3, 4].map((hour) => backupAt(hour));
  expect(await choose(backups, '1d:7d', 5, backups.slice(0, 2))).toEqual([backups[0], backups[2]]);
  const kept = [1, 3].map((hour) => ({ ...backupAt(hour), isKept: true }));
  expect(await choose(kept, '1d:7d', 50, kept)).toEqual(kept);
});

it('tells the periods apart after a clock was ahead, and in a copied bucket', async () => {
  const ahead = [0, 1, 2].map((day) => backupAt(9_000 + day, day * 24));
  const copied = [0, 1, 2].map((day) => backupAt(day * 24, 100));
  expect([await choose(ahead, '1d:7d', 100), await choose(copied, '1d:7d', 100)]).toEqual([ahead, copied]);
});

it.each(['1d', '1d:14', '90d:1w', '0s:1d', '1h:1d:1w', 'daily:1w', '', '-1d:-1d'])('refuses the rule %j', (rule) => {
  expect(() => parseKeepRules([rule])).toThrow(/is not a rule/);
});

it('refuses a schedule with too many backups, and accepts the one that it advises', () => {
  expect(() => parseKeepRules(['1h:90d'])).toThrow(/2160 backups.*1h:7d,1d:90d/);
  expect(parseKeepRules(['1h:7d', '1d:90d'])).toHaveLength(2);
});
