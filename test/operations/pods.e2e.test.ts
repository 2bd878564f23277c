/**
 * Runs the manifest's container as local processes. The test supplies the values that Kubernetes would give a pod, and maps pod names to
 * loopback ports.
 */
import { mkdirSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connect } from '../../src/client/index.ts';
import { environmentOf, manifestsIn, ofKind } from '../kubernetes/cluster.ts';
import { BrokerUnderTest, freePorts, run, TemporaryDirectory, until } from '../processes.ts';

const [set] = ofKind(manifestsIn('deploy/kubernetes/flotilla.yaml'), 'StatefulSet');
if (set === undefined) throw new Error('no StatefulSet');
const [container] = set.spec.template.spec.containers;
const [command = '', ...options] = container.args;
const ZONES = ['a', 'b', 'c', ''];

const directory = new TemporaryDirectory();
const pods = new Map<number, { broker: BrokerUnderTest; grpc: string; http: string }>();
let first: number;

beforeAll(async () => {
  first = await freePorts(2 * ZONES.length);
});

afterAll(async () => {
  await Promise.all([...pods.values()].map(({ broker }) => broker.end('SIGKILL')));
  directory[Symbol.dispose]();
});

const grpcOf = (id: number) => `127.0.0.1:${first + 2 * id - 2}`;
const httpOf = (id: number) => `127.0.0.1:${first + 2 * id - 1}`;

/** Starts the pod's container. Another `uid` makes it a new pod on the same volume. */
function startPod(id: number, uid = 'first'): BrokerUnderTest {
  const environment = Object.entries(environmentOf(set as NonNullable<typeof set>, id, ZONES[id - 1] ?? '')).map(([name, value]) => [
    name,
    value
      .replaceAll(/flotilla-(\d+)\.flotilla-headless\.events\.svc:9101/g, (_, other: string) => grpcOf(Number(other)))
      .replace(/(?:0\.0\.0\.0|127\.0\.0\.1):9101/, grpcOf(id))
      .replace('0.0.0.0:7180', httpOf(id)),
  ]);
  const data = directory.join(String(id));
  // A newly formatted volume has this directory.
  mkdirSync(`${data}/lost+found`, { recursive: true });
  const own = { FLOTILLA_LOG_DIRS: data, FLOTILLA_POD_ID: uid };
  const broker = new BrokerUnderTest(options, { environment: { ...Object.fromEntries(environment), ...own } });
  pods.set(id, { broker, grpc: grpcOf(id), http: httpOf(id) });
  return broker;
}

const answers = (id: number, path: string) =>
  fetch(`http://${httpOf(id)}${path}`).then(
    ({ ok }) => ok,
    () => false,
  );

async function ready(...ids: readonly number[]): Promise<void> {
  const { readinessProbe, livenessProbe } = container;
  for (const id of ids) await until(() => answers(id, readinessProbe.httpGet.path));
  for (const id of ids) expect(await answers(id, livenessProbe.httpGet.path)).toBe(true);
}

test('three pods form the quorum, a fourth joins, and one shuts down cleanly with the preStop hook and SIGTERM', async () => {
  expect(command).toBe('start');
  const ids = ZONES.map((_, at) => at + 1);
  for (const id of ids) startPod(id);
  await ready(...ids);
  await using client = await connect({ bootstrap: grpcOf(4) });
  const { brokers, voters } = await client.admin.describeCluster();
  expect(new Map(brokers.map(({ brokerId, rack }) => [brokerId, rack]))).toEqual(
    new Map(ids.map((id) => [id, ZONES[id - 1] || undefined])),
  );
  expect([...voters].sort()).toEqual([1, 2, 3]);
  // The hook is a shell script around this command. localhost stands in for the Service of the ready pods.
  expect(container.lifecycle.preStop.exec.command.at(-1)).toContain('flotilla broker await-stop "$FLOTILLA_NODE_ID"');
  const before = await run(['broker', 'await-stop', '2', '--ready-service', 'localhost'], { bootstrap: grpcOf(2) });
  expect(before.code, before.err).toBe(0);
  expect((await pods.get(2)?.broker.end('SIGTERM'))?.code).toBe(0);
});

test('a decommissioned pod stays out when its container restarts, and a new pod joins on its volume', async () => {
  await using client = await connect({ bootstrap: grpcOf(1) });
  await client.admin.changeBrokerState(4, 'decommissioning');
  expect((await pods.get(4)?.broker.ended)?.code).toBe(0);
  expect(await startPod(4).ended).toMatchObject({ code: 1, err: expect.stringContaining('delete the pod to let it join') });
  expect(await startPod(4, 'second').ended).toMatchObject({ code: 1, err: expect.stringContaining('it empties the volume') });
  await startPod(4, 'second').ready();
  await until(async () => (await client.admin.describeCluster()).brokers.some(({ brokerId, alive }) => brokerId === 4 && alive));
});
