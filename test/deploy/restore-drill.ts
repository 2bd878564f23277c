/** What the tests of Compose and Helm do before and after they lose all volumes. */
import { expect } from 'vitest';

/** Runs a shell command in a broker's container, and returns its output. */
export type InBroker = (command: string) => Promise<string>;

const RECORDS = 20_000;
const numbers = (count: number) => Array.from({ length: count }, (_, at) => at + 1).join('\n');

export async function fillAndBackUp(run: InBroker): Promise<void> {
  await run('flotilla config set cluster flotilla.remote.segment.bytes=64KiB');
  await run('flotilla topic create orders --partitions 1 --config remote.storage.enable=true');
  await run(`seq ${RECORDS} | flotilla produce orders`);
  await expect
    .poll(() => run('flotilla topic describe orders --json'), { interval: 1_000, timeout: 90_000 })
    .toMatch(/"remoteBytes": ?[1-9]/);
  await run('flotilla backup create');
  await run('flotilla backup verify');
  expect(await run('! FLOTILLA_REMOTE_STORAGE_ENCRYPTION_KEYS= flotilla backup verify 2>&1')).toContain('is encrypted');
}

export async function restoreAndGoOn(run: InBroker, url: string): Promise<void> {
  expect(await run('flotilla topic list')).not.toContain('orders');
  await run(`flotilla cluster restore --from ${url}`);
  await run(`echo ${RECORDS + 1} | flotilla produce orders`);
  expect(await run('flotilla consume orders --from beginning --until-end')).toBe(numbers(RECORDS + 1));
  await run('flotilla backup create');
  await run('flotilla cluster health --wait --timeout 120');
}
