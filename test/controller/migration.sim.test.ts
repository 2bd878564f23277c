/**
 * The migration to the floor, and the brokers that must refuse to join. The earlier release is a mock here: test/upgrade opens clusters
 * that real releases have stored.
 */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { ClusterFormation } from '../../src/controller/formation.ts';
import { encodeImage, encodeImageInSlices } from '../../src/metadata/checkpoint.ts';
import { FEATURE_LEVEL, MIN_FEATURE_LEVEL } from '../../src/metadata/feature-levels.ts';
import { metadataMachine } from '../../src/metadata/machine.ts';
import { metadataCodec } from '../../src/metadata/records.ts';
import type { SimClusterOptions } from '../../src/testing/world/cluster.ts';
import { SimWorld, type Topic } from '../broker/sim-world.ts';

const MODE = 'flotilla.balancer.mode';
const CHECKPOINT = 'rsm/metadata/checkpoint';
const { encode, decode } = metadataCodec;
const { answer } = ClusterFormation.prototype;

afterEach(() => vi.restoreAllMocks());

/**
 * A cluster that a mock of an earlier release has formed. The mock is this release, which works at the floor in memory, but stores the
 * lower level and reports no release to other brokers. It stores the topic `reserved` under the name `__transaction_state`.
 */
class OldWorld extends SimWorld {
  /** The brokers that run the mock. */
  earlier = new Set<number>();
  events: string[] = [];
  orders!: Topic;

  static async at(level: number, options: Partial<SimClusterOptions> = {}): Promise<OldWorld> {
    const earlier = new Set(Array.from({ length: options.brokers ?? 3 }, (_, at) => at + 1));
    vi.spyOn(metadataCodec, 'encode').mockImplementation((record) => {
      if (record.type === 'featureLevel') return encode({ ...record, level });
      return encode(record.type === 'createTopic' && record.name === 'reserved' ? { ...record, name: '__transaction_state' } : record);
    });
    vi.spyOn(metadataCodec, 'decode').mockImplementation((raw) => {
      const record = decode(raw);
      if (record.type === 'featureLevel') return { ...record, level: MIN_FEATURE_LEVEL };
      return record.type === 'createTopic' && record.name === '__transaction_state' ? { ...record, name: 'reserved' } : record;
    });
    const stored = (image) => (earlier.size === 0 ? image : { ...image, featureLevel: level, isFormedWithBalancer: undefined });
    vi.spyOn(metadataMachine, 'encodeState').mockImplementation((image) => encodeImage(stored(image)));
    vi.spyOn(metadataMachine, 'encodeStateInSlices').mockImplementation((image) => encodeImageInSlices(stored(image)));
    vi.spyOn(ClusterFormation.prototype, 'answer').mockImplementation(function (caller) {
      const identity = answer.call(this, caller);
      return earlier.has(identity.brokerId) ? { ...identity, maxFeatureLevel: undefined } : identity;
    });
    const events: string[] = [];
    const log = { ...silentLogger, info: (event: string) => void events.push(event), child: () => log };
    const settings = { 'flotilla.wal.file.bytes': '4MiB', ...options.settings };
    const world = new OldWorld(await SimWorld.startCluster({ log, ...options, settings }));
    world.earlier = earlier;
    world.events = events;
    world.orders = await world.createTopic('orders');
    await world.send(world.orders, 'a', 'b');
    // Let every controller write a checkpoint.
    await world.wait(6_000);
    return world;
  }

  async wait(ms: number): Promise<void> {
    await this.cluster.time.runUntil(() => false, ms);
  }

  /** Kills the brokers, which run this release from their next start on. */
  install(...ids: number[]): void {
    vi.mocked(metadataCodec.encode).mockImplementation(encode);
    vi.mocked(metadataCodec.decode).mockImplementation(decode);
    for (const id of ids) {
      this.cluster.kill(id);
      this.earlier.delete(id);
    }
  }

  async launch(...ids: number[]): Promise<void> {
    await this.settle(Promise.all(ids.map((id) => this.cluster.start(id))));
  }

  image(id: number) {
    return this.cluster.machine(id).broker!.metadata!;
  }

  clusterSettings() {
    return Object.fromEntries(this.image(1).brokerConfigs.get(undefined) ?? []);
  }

  stateOf(id: number) {
    return this.cluster.machine(id).stores.get('/data/state')!;
  }

  /** Checks that the brokers become ready at the floor, with the old records, and that they take a new one. */
  async expectMigrated(...ids: number[]): Promise<void> {
    for (const id of ids) {
      await this.ready(id);
      expect(this.image(id).featureLevel).toBe(MIN_FEATURE_LEVEL);
    }
    await this.send(this.orders, 'c');
    expect(await this.readAll(this.orders, 3)).toEqual(['a', 'b', 'c']);
    expect(this.cluster.failures).toEqual([]);
  }

  /** Runs until a broker has exited, and returns its error. */
  async exit(): Promise<Error | undefined> {
    await this.cluster.time.runUntil(() => this.cluster.failures.length > 0, 30_000);
    return this.cluster.failures.shift();
  }
}

const refusal = (message: RegExp) => ({ code: 'UNSUPPORTED_VERSION', message: expect.stringMatching(message) });

describe('a cluster whose brokers all start on this release', () => {
  it('migrates, also on a broker that is no controller, and can then be raised', async () => {
    await using world = await OldWorld.at(3, { brokers: 4 });
    world.install(1, 2, 3, 4);
    await world.launch(1, 2, 3, 4);
    await world.expectMigrated(1, 2, 3, 4);
    expect(world.clusterSettings()).toEqual({ [MODE]: 'repair' });

    await world.refused(world.client.admin.raiseFeatureLevel(16), 'FEATURE_UPDATE_FAILED', /cannot go back to 16/);
    await world.settle(world.client.admin.raiseFeatureLevel(FEATURE_LEVEL));
    await world.settle(world.client.admin.alterBrokerConfigs(undefined, { remove: [MODE] }));
    await world.restartAll();
    for (const id of [1, 2, 3, 4]) await world.ready(id);
    expect(world.clusterSettings()).toEqual({});
  });

  it('opens no partition without a majority, migrates with one, and takes the last broker later', async () => {
    await using world = await OldWorld.at(12);
    world.install(1, 2, 3);
    const checkpoint = await world.stateOf(1).get(CHECKPOINT);
    await world.launch(1);
    await world.wait(10_000);
    const { readiness, replicas } = world.cluster.machine(1).broker!;
    expect(readiness.reasons).toContainEqual(expect.stringContaining('its metadata is at feature level 12'));
    expect([...replicas]).toHaveLength(1);
    expect(await world.stateOf(1).get(CHECKPOINT)).toEqual(checkpoint);

    await world.launch(2);
    await world.expectMigrated(1, 2);
    await world.restart(3);
    expect(world.image(3).featureLevel).toBe(MIN_FEATURE_LEVEL);
    world.cluster.kill(1);
    await world.send(world.orders, 'd');
    expect(await world.readAll(world.orders, 4)).toEqual(['a', 'b', 'c', 'd']);
  });

  it.each([0, 1, 2, 4, 8])('loses nothing if the power fails %i ms after the migration was proposed', async (afterMs) => {
    await using world = await OldWorld.at(8, { seed: afterMs });
    world.install(1, 2, 3);
    const encoded = vi.mocked(metadataCodec.encode).mockClear();
    const levels = () => encoded.mock.calls.filter(([{ type }]) => type === 'featureLevel');
    await world.launch(1, 2, 3);
    expect(await world.cluster.time.runUntil(() => levels().length > 0, 30_000)).toBe(true);
    expect(encoded.mock.calls.map(([{ type }]) => type)).toEqual(['brokerConfig', 'featureLevel']);
    await world.wait(afterMs);
    await world.restartAll();
    await world.expectMigrated(1, 2, 3);
    expect(world.clusterSettings()).toEqual({ [MODE]: 'repair' });
  });

  it("does not override the balancer's mode in the brokers' files", async () => {
    await using world = await OldWorld.at(16, { settings: { [MODE]: 'full' } });
    world.install(1, 2, 3);
    await world.launch(1, 2, 3);
    await world.expectMigrated(1, 2, 3);
    expect(world.clusterSettings()).toEqual({});
  });

  it('refuses the next level while its backups have no key', async () => {
    let store = {};
    await using world = await OldWorld.at(16, { settingsOf: () => store });
    store = { 'flotilla.remote.storage.url': 's3://sim/flotilla', 'flotilla.backup.interval.ms': '1h' };
    world.install(1, 2, 3);
    await world.launch(1, 2, 3);
    await world.expectMigrated(1, 2, 3);
    await world.refused(world.client.admin.raiseFeatureLevel(FEATURE_LEVEL), 'FEATURE_UPDATE_FAILED', /would stop the backups/);
  });

  it('is left to the earlier release if a topic is named __transaction_state', async () => {
    await using world = await OldWorld.at(3);
    await world.createTopic('reserved');
    world.install(1, 2, 3);
    // The mock renames the topic only in the log.
    for (const { stores } of world.cluster.machines) stores.clear();
    const encoded = vi.mocked(metadataCodec.encode).mockClear();
    await world.launch(1, 2, 3);
    expect(await world.exit()).toMatchObject(refusal(/topic named __transaction_state.* start the earlier release again/));
    expect(await world.exit()).toMatchObject(refusal(/__transaction_state/));
    await world.wait(6_000);
    expect(encoded).not.toHaveBeenCalled();
    expect(world.events.filter((event) => event === 'controller.migrated')).toEqual([]);
    for (const id of [1, 2, 3]) expect(await world.stateOf(id).get(CHECKPOINT)).toBeUndefined();
  });
});

describe('a broker of this release among earlier ones', () => {
  it('refuses to start below the floor before it writes, and starts once the advice is followed', async () => {
    await using world = await OldWorld.at(16);
    world.install(3);
    const opened = vi.spyOn(world.cluster.machine(3).disk, 'open');
    const advice = /runs an earlier release, and the cluster is at feature level 16.* Stop all brokers.* flotilla feature upgrade/;
    await world.refused(world.cluster.start(3), 'UNSUPPORTED_VERSION', advice);
    expect(new Set(opened.mock.calls.map(([path]) => path))).toEqual(new Set(['/data/directory.json']));

    world.install(1, 2, 3);
    await world.launch(1, 2, 3);
    await world.expectMigrated(1, 2, 3);
  });

  it('refuses with an empty disk too', async () => {
    const world = await OldWorld.at(12);
    world.install(3);
    world.cluster.wipe(3);
    await world.refused(world.cluster.start(3), 'UNSUPPORTED_VERSION', /feature level 12/);
    expect(await world.settle(world.cluster.machine(3).disk.exists('/data/directory.json'))).toBe(false);
    await world.killAll();
  });

  it('exits without opening a partition if it could reach none of them at its start', async () => {
    const world = await OldWorld.at(12);
    world.install(3);
    world.cluster.machine(3).stores.clear();
    for (const id of [1, 2]) world.cluster.pause(id, 1_500);
    await world.launch(3);
    const { broker } = world.cluster.machine(3);
    expect(await world.exit()).toMatchObject(refusal(/runs an earlier release, and the cluster is at feature level 12/));
    expect([...broker!.replicas]).toHaveLength(1);
    await world.killAll();
  });

  it('does not migrate as the controller while a broker that is not in its configuration runs an earlier release', async () => {
    const world = await OldWorld.at(12, { brokers: 4 });
    world.install(1, 2, 3);
    await world.launch(1, 2, 3);
    expect(await world.exit()).toMatchObject(refusal(/^Broker 4 runs an earlier release/));
    expect(world.events).not.toContain('controller.migrated');
    await world.killAll();
  });

  it('rolls at the floor, also without a checkpoint, and keeps the balancer of an old cluster to repairs', async () => {
    await using world = await OldWorld.at(MIN_FEATURE_LEVEL);
    world.install(3);
    world.cluster.machine(3).stores.clear();
    await world.restart(3);
    await world.send(world.orders, 'c');
    for (const id of [1, 2]) {
      world.install(id);
      await world.restart(id);
    }
    // Broker 3 has replayed the mock's log, which does not show that the cluster is old. So let one of the others lead.
    world.cluster.kill(3);
    await world.cluster.time.runUntil(() => MODE in world.clusterSettings(), 30_000);
    expect(world.clusterSettings()).toEqual({ [MODE]: 'repair' });
    expect(await world.readAll(world.orders, 3)).toEqual(['a', 'b', 'c']);
  });
});
