import { expect, test } from 'vitest';
import { A, chainOf, Fixture, REPLICA, settings, smallWal, write } from '../fixture.ts';

const DELAY_MS = 60_000;

/** Creates a group with data, and deletes it. */
async function deleted(fixture: Fixture) {
  const storage = await fixture.open();
  const { log } = await storage.openLog(A, settings, REPLICA);
  const entries = chainOf(4);
  await storage.wal.append([write(entries)]);
  log.append(entries);
  expect(await storage.deleteLog(A)).toBe(400);
  return storage;
}

/** Waits for the pending disk operations to end. */
async function idle(): Promise<void> {
  for (let turns = 0; turns < 20; turns++) await new Promise(setImmediate);
}

const quarantined = (fixture: Fixture) => fixture.disk.files().filter((name) => name.includes('quarantine'));

test('a deleted log frees its space after the delay, and no sooner (B24)', async () => {
  const fixture = new Fixture(1, { ...smallWal, deleteDelayMs: DELAY_MS });
  const storage = await deleted(fixture);
  fixture.environment.advance(DELAY_MS - 1);
  await idle();
  expect(quarantined(fixture)).not.toEqual([]);
  fixture.environment.advance(1);
  await new Promise(setImmediate);
  await storage.close();
  expect(quarantined(fixture)).toEqual([]);
});

test('a log deleted by the previous process is kept for the full delay after startup', async () => {
  const fixture = new Fixture(1, { ...smallWal, deleteDelayMs: DELAY_MS });
  await (await deleted(fixture)).close();
  const storage = await fixture.open();
  fixture.environment.advance(DELAY_MS - 1);
  await idle();
  await storage.close();
  expect(quarantined(fixture)).not.toEqual([]);
  const again = await fixture.open();
  fixture.environment.advance(DELAY_MS);
  await new Promise(setImmediate);
  await again.close();
  expect(quarantined(fixture)).toEqual([]);
});
