/** Tests `flotilla format --from-backup` on directories that `flotilla format` created. */
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { TemporaryDirectory } from '../../processes.ts';
import { flotilla } from '../command-line.ts';

const original = 'a'.repeat(32);
const copy = 'b'.repeat(32);
const VOTERS = 'controller.quorum.voters=1@127.0.0.1:1,2@127.0.0.1:2,3@127.0.0.1:3';
let home: TemporaryDirectory;

beforeEach(async () => {
  home = new TemporaryDirectory();
  writeFileSync(home.join('broker.yaml'), `node.id: 1\nlog.dirs: ${home.join('data')}\n`);
  expect((await format('--cluster-id', original)).code).toBe(0);
});

afterEach(() => home[Symbol.dispose]());

const format = (...argv: string[]) => flotilla(['format', '--config', home.join('broker.yaml'), ...argv]);
function identity(): { clusterId: string; directoryId: string } {
  const { clusterId, directoryId } = JSON.parse(readFileSync(home.join('data', 'directory.json'), 'utf8')).identity;
  return { clusterId, directoryId };
}

it('generates a cluster id for a single broker, only once', async () => {
  const made = await format('--from-backup');
  expect(made).toMatchObject({ code: 0, out: expect.stringMatching(/^[0-9a-f]{32}\n$/) });
  const clusterId = made.out.trim();
  expect(made.err).toBe(
    `${home.join('data')} belongs to cluster ${clusterId} now. It belonged to cluster ${original} before.\n` +
      `If the copy has other brokers, format them with --cluster-id ${clusterId}\n`,
  );
  expect(identity().clusterId).toBe(clusterId);
  const again = await format('--from-backup');
  expect(again).toMatchObject({ code: 0, out: made.out, err: expect.stringContaining('already. Nothing was changed.') });
});

it('requires a shared cluster id for several brokers, and prints a command that has one', async () => {
  const refused = await format('--from-backup', '--set', VOTERS);
  expect(refused).toMatchObject({ code: 2, out: '' });
  expect(refused.err).toMatch(/all brokers of the copy need the same new cluster id/);
  const [, command = ''] = /^ {2}flotilla (.*)$/m.exec(refused.err) ?? [];
  expect(identity().clusterId).toBe(original);

  const { code, out } = await flotilla(command.split(' '));
  expect({ code, out }).toEqual({ code: 0, out: `${identity().clusterId}\n` });
  expect(identity().clusterId).not.toBe(original);
  const json = await format('--from-backup', '--json', '--set', `cluster.id=${identity().clusterId}`, '--set', VOTERS);
  expect(json.json).toEqual({ ...identity(), brokerId: 1, directory: home.join('data') });
});

it('refuses a conflicting, unchanged or invalid cluster id, and a missing directory', async () => {
  const says = async (code: number, message: RegExp, ...argv: string[]) =>
    expect(await format('--from-backup', ...argv)).toMatchObject({ code, out: '', err: expect.stringMatching(message) });
  await says(2, /cluster\.id=a{32}.*Set it to b{32}, or remove it/, '--cluster-id', copy, '--set', `cluster.id=${original}`);
  await says(1, /a{32} is the id of the cluster that .* was copied from/, '--set', `cluster.id=${original}`);
  await says(2, /'B' is not a cluster id/, '--cluster-id', 'B');
  await says(1, /There is no directory .*nowhere\. Restore the backup there first/, '--set', `log.dirs=${home.join('nowhere')}`);
  expect(existsSync(home.join('nowhere'))).toBe(false);
  expect(identity().clusterId).toBe(original);
});

it('does not format the original if the copied configuration still points to it', async () => {
  writeFileSync(home.join('data', 'broker.yaml'), `node.id: 1\nlog.dirs: ${home.join('data')}\n`);
  cpSync(home.join('data'), home.join('copy'), { recursive: true });
  const argv = ['format', '--from-backup', '--config', home.join('copy', 'broker.yaml'), '--cluster-id', copy];
  const refused = await flotilla(argv);
  expect(refused).toMatchObject({ code: 2, err: expect.stringContaining(`Add \`--set log.dirs=${home.join('copy')}\``) });
  expect(identity().clusterId).toBe(original);
  expect(await flotilla([...argv, '--set', `log.dirs=${home.join('copy')}`])).toMatchObject({ code: 0, out: `${copy}\n` });
  expect(identity().clusterId).toBe(original);
});

it('refuses a directory that already belongs to a cluster without --from-backup', async () => {
  expect(await format()).toMatchObject({ code: 1, err: expect.stringContaining(`already belongs to cluster ${original}`) });
  expect(await format('--cluster-id', copy)).toMatchObject({ code: 1, err: expect.stringContaining('flotilla format --from-backup') });
  expect(identity().clusterId).toBe(original);
});
