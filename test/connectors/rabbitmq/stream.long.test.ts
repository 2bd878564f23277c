import { expect, it, onTestFinished } from 'vitest';
import { rabbitmqSource } from '../../../connectors/rabbitmq/index.ts';
import { describeSourceFaults, rowsFrom } from '../faults.ts';
import { startConnect } from '../kit.ts';
import { STREAM, withRabbitmq } from './subjects.ts';

const { streamSource, port, evaluate, prepareSource } = withRabbitmq();

describeSourceFaults(streamSource);

const SHORT = { arguments: { ...STREAM.arguments, 'x-max-length-bytes': 100_000, 'x-stream-max-segment-size-bytes': 20_000 } };

/** Starts a source that has read ten rows. */
async function start(options = STREAM, more = {}) {
  const place = await prepareSource(port(), options);
  const worker = await startConnect({ plugins: [rabbitmqSource] });
  const { connect, until, values, setState } = worker;
  const { channel, queue, add } = place;
  const rows = async () => (await values('messages')).map((value) => JSON.parse(value ?? ''));
  const has = (count: number) => until(async () => expect(await rows()).toEqual(rowsFrom(0, count)));
  const stop = async () => {
    await setState('STOPPED');
    await until(async () => (await connect.status('c')).tasks.length === 0);
  };
  const firstOffset = async () => {
    const first = Promise.withResolvers<number>();
    await channel.prefetch(1);
    const { consumerTag } = await channel.consume(queue, (message) => first.resolve(message?.properties.headers?.['x-stream-offset']), {
      arguments: { 'x-stream-offset': 'first' },
    });
    return first.promise.finally(() => channel.cancel(consumerTag));
  };
  /** Adds rows until retention has removed the first hundred. */
  const overflow = async () => {
    for (let id = 10; (await firstOffset()) < 100; id += 5) await add(rowsFrom(id, 5, 'x'.repeat(5_000)));
  };
  await add(rowsFrom(0, 10));
  await connect.create('c', { ...place.config, 'errors.tolerance': 'all', ...more });
  await has(10);
  return { ...place, ...worker, rows, has, stop, overflow };
}

it('one of several tasks reads a stream, and stores each message once over a crash', async () => {
  const { connect, add, has, queue } = await start(STREAM, { 'tasks.max': 3 });
  await add(rowsFrom(10, 10));
  await connect.crash();
  await add(rowsFrom(20, 10));
  await has(30);
  expect(await connect.offsets('c')).toMatchObject([{ partition: { vhost: '/', stream: queue }, offset: { offset: 29 } }]);
});

it('recognizes a stream on a server that has a default prefetch count', async () => {
  const setDefault = (count: number) => evaluate(`application:set_env(rabbit, default_consumer_prefetch, {false, ${count}})`);
  setDefault(5);
  onTestFinished(() => setDefault(0));
  const { connect } = await start();
  expect(await connect.offsets('c')).toMatchObject([{ offset: { offset: 9 } }]);
});

it('goes on after an offset that the user sets', async () => {
  const { connect, add, stop, setState, until, rows, queue } = await start();
  await stop();
  await add(rowsFrom(10, 10));
  await connect.ask((all, call) => all.alterOffsets('c', [{ partition: { vhost: '/', stream: queue }, offset: { offset: 17 } }], call));
  await setState('RUNNING');
  await until(async () => expect(await rows()).toEqual([...rowsFrom(0, 10), ...rowsFrom(18, 2)]));
});

it("passes over the offset that another consumer's stored place takes", async () => {
  const { connect, add, has, queue } = await start();
  const lookUp = `{ok, Q} = rabbit_amqqueue:lookup(rabbit_misc:r(<<"/">>, queue, <<"${queue}">>))`;
  evaluate(`${lookUp}, osiris:write_tracking(amqqueue:get_pid(Q), <<"other">>, {offset, 5})`);
  await add(rowsFrom(10, 10));
  await has(20);
  expect(await connect.offsets('c')).toMatchObject([{ offset: { offset: 20 } }]);
});

it('fails if retention has passed its offset during a stop', async () => {
  const { connect, stop, overflow, setState } = await start(SHORT);
  await stop();
  await overflow();
  await setState('RUNNING');
  expect(await connect.failure('c')).toMatch(/has dropped the offsets 10 to \d+ .*reset its offsets/);
});

it('fails if retention passes it while it reads', async () => {
  const { connect, cluster, overflow } = await start(SHORT, { 'rabbitmq.prefetch.count': 1 });
  await cluster.clock.hold(overflow);
  expect(await connect.failure('c')).toContain('has dropped the offsets');
});

it('fails if the stream was created again and is shorter than before', async () => {
  const { connect, add, stop, replace, setState } = await start(STREAM, { 'rabbitmq.connection.timeout.ms': 3_000 });
  await stop();
  await replace();
  await add(rowsFrom(10, 2));
  await setState('RUNNING');
  expect(await connect.failure('c')).toContain('created again');
});

it('fails if the stream is created again while it reads', async () => {
  const { connect, cluster, add, replace } = await start();
  await cluster.clock.hold(async () => {
    await replace();
    await add(rowsFrom(10, 20));
  });
  expect(await connect.failure('c')).toContain('created again');
});
