/** When the balancer reviews the cluster, and what it commits. The goals themselves are tested in goals.test.ts. */
import { expect, test } from 'vitest';
import { silentLogger } from '../../../src/base/environment.ts';
import { Balancer, REPORT_WAIT_MS } from '../../../src/controller/balancer/balancer.ts';
import { ManualEnvironment, neverAborted } from '../../rsm/fakes.ts';
import { GB, Model, times } from './model.ts';

const SETTLE_MS = 30_000;

/** Three brokers hold twelve partitions, and a fourth has just joined. */
function afterJoin() {
  const model = new Model(times(3, () => ({ capacity: 100 * GB })));
  model.create('orders', 3, Array(12).fill(GB));
  model.join({ capacity: 100 * GB });
  model.report();
  const environment = new ManualEnvironment();
  const settings = { balancerMode: undefined, balancerSettleMs: SETTLE_MS, replaceAfterMs: 600_000 };
  const hooks = { commits: 0, beforeCommit: () => true };
  const balancer = new Balancer({
    environment,
    logger: silentLogger,
    settings,
    sessions: { awayForMs: () => 0, liveForMs: () => environment.now },
    reports: model.reports,
    signal: neverAborted,
    commit: async (decide) => {
      hooks.commits++;
      if (!hooks.beforeCommit()) return false;
      model.apply(decide(model.image));
      return true;
    },
  });
  const run = async (ms: number) => {
    for (let passed = 0; passed < ms; passed += 1000) {
      await environment.advance(1000);
      balancer.tick(model.image);
    }
    await environment.advance(0);
  };
  const moving = () => model.partitions.filter(({ image }) => image.target !== undefined).length;
  return { model, balancer, settings, hooks, run, moving };
}

test('after each restart, it waits for the brokers to settle and for the replicas to catch up', async () => {
  const { model, balancer, run, moving } = afterJoin();
  await run(SETTLE_MS - 5000);
  model.apply([{ type: 'fenceBroker', brokerId: 2 }]);
  await run(1000);
  model.apply([{ type: 'unfenceBroker', brokerId: 2 }]);
  await run(SETTLE_MS - 1000);
  expect([moving(), balancer.report(model.image).state]).toEqual([0, 'waiting']);
  await run(3000);
  expect(balancer.report(model.image)).toMatchObject({ state: 'waiting', waitingFor: 'replicas to catch up' });
  model.revive(2);
  await run(1000);
  expect([moving(), balancer.report(model.image).state]).toEqual([8, 'moving']);
});

test('in the mode repair it does not even out the brokers, until the mode is unset', async () => {
  const { model, balancer, settings, run, moving } = afterJoin();
  settings.balancerMode = 'repair';
  await run(2 * SETTLE_MS);
  expect(moving()).toBe(0);
  expect(balancer.report(model.image)).toMatchObject({ mode: 'repair', isDefaultMode: false, state: 'balanced' });
  settings.balancerMode = undefined;
  expect(balancer.report(model.image)).toMatchObject({ mode: 'full', isDefaultMode: true, state: 'waiting' });
  await run(1000);
  expect(moving()).toBe(8);
});

test('it does not repeat "balanced" once another broker has joined', async () => {
  const { model, balancer, run } = afterJoin();
  model.converge();
  await run(2 * SETTLE_MS);
  expect(balancer.report(model.image).state).toBe('balanced');
  model.join({ capacity: 100 * GB });
  expect(balancer.report(model.image).state).toBe('waiting');
});

test('it waits for the first report of a new broker, but not forever', async () => {
  const { model, balancer, run } = afterJoin();
  model.reports.forget(4);
  await run(REPORT_WAIT_MS - 1000);
  expect(balancer.report(model.image).brokers).toEqual([]);
  await run(2000);
  expect(balancer.report(model.image).brokers).toHaveLength(4);
});

test('a commit that fails is tried again, although nothing has changed', async () => {
  const { hooks, run, moving } = afterJoin();
  hooks.beforeCommit = () => hooks.commits > 1;
  await run(SETTLE_MS + 3000);
  expect([hooks.commits, moving()]).toEqual([2, 8]);
});

test("a plan is dropped if an operator's request has come since, because that may have used its space", async () => {
  const { balancer, hooks, run, moving } = afterJoin();
  hooks.beforeCommit = () => {
    balancer.noteRequestedMoves();
    return true;
  };
  await run(SETTLE_MS + 3000);
  expect([hooks.commits, moving()]).toEqual([1, 0]);
});
