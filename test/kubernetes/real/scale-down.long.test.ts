/**
 * Lowers `replicas` of a secure release in each way that deploy/kubernetes/README.md#fewer-brokers describes. The tests build on each
 * other.
 */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { run, TemporaryDirectory } from '../../processes.ts';
import { Release, until } from './release.ts';

const RECORDS = 600;
const directory = new TemporaryDirectory();
let release: Release;

beforeAll(async () => {
  release = await Release.open('scale-down');
  expect(await run(['security', 'init', directory.path, '--kubernetes', release.namespace])).toMatchObject({ code: 0 });
});

afterAll(async () => {
  await release?.[Symbol.asyncDispose]();
  directory[Symbol.dispose]();
});

const SETTINGS = ['security.enabled=true', 'size=small', 'waitForHealthSeconds=5', 'spread.hosts=ScheduleAnyway'];
const podIds = async () => (await release.pods()).map(({ metadata }) => metadata.uid);
const inPod = (script: string) => release.kubectl('exec', 'flotilla-1', '--', 'bash', '-o', 'pipefail', '-c', script);

async function brokers(): Promise<{ id: number; state: string; replicas: number }[]> {
  return JSON.parse(await release.flotilla('broker', 'list', '--json'));
}

/** Moves the three partitions of `single`, which have one replica each, to a broker. Removing its pod would then lose them. */
async function moveSingleTo(id: number): Promise<void> {
  const partitions = [0, 1, 2].map((partition) => ({ topic: 'single', partition, replicas: [id] }));
  await inPod(`echo '${JSON.stringify({ version: 1, partitions })}' | flotilla reassign apply --wait -`);
}

/** Waits until the release has this many pods, all of them brokers of a healthy cluster, and checks that no record is missing. */
async function expectBrokers(count: number): Promise<void> {
  await until(async () => (await release.pods()).length === count);
  await release.settled();
  expect((await brokers()).map(({ id, state }) => [id, state])).toEqual(Array.from({ length: count }, (_, at) => [at + 1, 'active']));
  const values = (await release.flotilla('consume', 'single', '--from', 'beginning', '--until-end')).split('\n');
  expect(values.map(Number).sort((a, b) => a - b)).toEqual(Array.from({ length: RECORDS }, (_, at) => at + 1));
}

async function expectRefusal(replicas: number, reason: RegExp): Promise<void> {
  const before = await podIds();
  await expect(release.upgrade(`replicas=${replicas}`)).rejects.toThrow(reason);
  expect(await podIds()).toEqual(before);
  expect(await release.kubectl('get', 'statefulset', 'flotilla', '--output', 'jsonpath={.spec.replicas}')).toBe(String(before.length));
}

test('the hook lets the first sync of Argo CD pass, when neither the cluster nor its Secret exists', async () => {
  expect(await release.runRenderedHook(...SETTINGS)).toContain('no pod above 3 is running');
});

test('a rollback to fewer brokers decommissions the others first', async () => {
  await release.kubectl('create', 'secret', 'generic', 'flotilla-security', '--from-file', directory.join('secret'));
  await release.install(...SETTINGS);
  await release.flotilla('topic', 'create', 'orders', '--partitions', '4', '--replicas', '3');
  await release.flotilla('topic', 'create', 'single', '--partitions', '3', '--replicas', '1');
  await inPod(`seq ${RECORDS} | flotilla produce single`);
  await release.upgrade('replicas=4');
  await expectBrokers(4);
  await moveSingleTo(4);
  await release.rollback();
  await expectBrokers(3);
});

test('a new pod joins on the volume that a decommissioned broker left behind', async () => {
  expect(await release.kubectl('get', 'pvc', '--output', 'name')).toContain('data-flotilla-4');
  await release.upgrade('replicas=5');
  await expectBrokers(5);
  expect(await release.kubectl('logs', 'flotilla-4')).toContain('pod.volume-emptied');
  await moveSingleTo(5);
});

test('too few brokers for a topic, or a controller among those that leave, fail the upgrade and remove no pod', async () => {
  await expectRefusal(2, /too few for .*orders \(3 replicas\)/);
  await release.flotilla('controller', 'add', '4', '5', '--wait');
  await expectRefusal(3, /flotilla controller remove 4 5 --wait/);
  await expectBrokers(5);
  await release.flotilla('controller', 'remove', '4', '5', '--wait');
});

test('an upgrade that times out removes no pod, its broker stays out, and a repetition finishes it', async () => {
  const before = await podIds();
  await expect(release.upgradeWithin('1s', 'replicas=4')).rejects.toThrow(/pre-upgrade hooks failed/);
  await until(async () => /Lower the number of replicas/.test(await release.kubectl('logs', 'flotilla-5').catch(() => '')));
  expect(await podIds()).toEqual(before);
  expect((await brokers()).map(({ id }) => id)).toEqual([1, 2, 3, 4]);
  await release.upgrade('replicas=4');
  await expectBrokers(4);
});

test('while the brokers are stopped, only an upgrade that keeps their number passes', async () => {
  await moveSingleTo(4);
  await release.kubectl('scale', 'statefulset', 'flotilla', '--replicas=0');
  await until(async () => (await release.pods()).length === 0);
  await expectRefusal(3, /The cluster does not answer/);
  await release.upgrade('replicas=4');
  await expectBrokers(4);
});

test('the hook that `helm template` renders decommissions too, and deleting the pod brings the broker back', async () => {
  expect(await release.runRenderedHook(...SETTINGS, 'replicas=3')).toContain('1 broker left the cluster: 4');
  await release.kubectl('delete', 'pod', 'flotilla-4');
  await until(async () => (await brokers()).length === 4);
  await expectBrokers(4);
});

test('an upgrade to fewer brokers moves their replicas before it removes the pods', async () => {
  await moveSingleTo(4);
  await release.upgrade('replicas=3');
  await expectBrokers(3);
});
