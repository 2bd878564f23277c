import { crc32 } from 'node:zlib';
import { expect } from 'vitest';
import { silentLogger } from '../../src/base/environment.ts';
import { METADATA_GROUP } from '../../src/base/ids.ts';
import { loadConfig } from '../../src/broker/config/config.ts';
import { StoppedController, type Survivor } from '../../src/broker/membership/quorum-recovery.ts';
import type { Configuration } from '../../src/entry/types.ts';
import { crc32c } from '../../src/platform/crc32c.ts';
import type { Replica } from '../../src/raft/types.ts';
import { SimWorld } from './sim-world.ts';

/** Five simulated brokers, with the steps and checks for changing the controllers. The first three brokers are the controllers. */
export class ControllersWorld extends SimWorld {
  #decisions = 0;

  static override async start({ brokers = 5, controllers = 3, seed = 5 } = {}): Promise<ControllersWorld> {
    return new ControllersWorld(
      await SimWorld.startCluster({ seed, brokers, controllers, settings: { 'flotilla.wal.file.bytes': '1MiB' } }),
    );
  }

  change(add: number[], remove: number[] = []): Promise<void> {
    return this.settle(this.client.admin.changeControllers({ add, remove }));
  }

  /**
   * Waits until exactly these brokers are voters, and no other running broker holds a replica of the metadata log. Then checks that the
   * cluster can commit a change.
   */
  async controllersAre(...ids: number[]): Promise<void> {
    for (let waited = 0; ; waited += 100) {
      const { voters } = await this.settle(this.client.admin.describeCluster());
      const up = this.cluster.machines.filter(({ id }) => this.cluster.isUp(id)).map(({ id }) => id);
      const holders = up.filter((id) => this.replicaOn(id) !== undefined);
      if ([...voters].sort().join() === ids.join() && holders.join() === ids.filter((id) => up.includes(id)).join()) break;
      if (waited > 30_000) throw new Error(`voters ${voters}, replicas on ${holders}, not ${ids}`);
      await this.cluster.time.run(100);
    }
    await this.settle(this.client.admin.alterBrokerConfigs(undefined, { set: { 'log.retention.ms': String(++this.#decisions) } }));
  }

  /** Does what `flotilla controller recover` does, for a broker that is down. */
  async recover(id: number): Promise<Survivor> {
    const { disk, completions: environment } = this.cluster.machine(id);
    const config = loadConfig({ set: [`node.id=${id}`, 'log.dirs=/data', 'flotilla.wal.file.bytes=1MiB'] });
    const options = { config, disk, environment, log: silentLogger, crc32, crc32c };
    const stopped = await this.settle(StoppedController.open(options));
    try {
      await this.settle(stopped.recover(0));
    } finally {
      await this.settle(stopped.close());
    }
    return stopped.survivor;
  }

  replicaOn(id: number): Replica | undefined {
    return [...(this.cluster.machine(id).broker?.replicas ?? [])].find(({ group }) => group === METADATA_GROUP);
  }

  get leader(): { readonly id: number; readonly replica: Replica } | undefined {
    for (const { id } of this.cluster.machines) {
      const replica = this.cluster.isUp(id) ? this.replicaOn(id) : undefined;
      if (replica?.leadership.ready) return { id, replica };
    }
    return undefined;
  }

  /** Runs until the leader's configuration satisfies `stage`, and returns the leader's id. */
  async until(stage: (configuration: Configuration) => boolean): Promise<number> {
    const reached = await this.cluster.time.runUntil(() => this.leader !== undefined && stage(this.leader.replica.configuration), 30_000);
    expect(reached).toBe(true);
    return this.leader!.id;
  }

  override [Symbol.asyncDispose](): Promise<void> {
    return this.killAll();
  }
}
