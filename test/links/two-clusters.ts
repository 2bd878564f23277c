/** Simulated clusters on one clock and one network, whose links reach each other with Kafka's protocol. */

import type { LinkConfigs } from '../../src/client/admin/links.ts';
import type { OpenSource } from '../../src/features/links/mirrors/source.ts';
import type { SimCluster, SimClusterOptions } from '../../src/testing/world/cluster.ts';
import type { LinkFault } from '../../src/testing/world/network-link.ts';
import { SimWorld } from '../broker/sim-world.ts';
import { simSources } from './sim-sources.ts';

type Options = Partial<SimClusterOptions>;

/** Added to the seed for each further cluster, so that their ids differ. */
const SEED_STEP = 7_000_003;

export interface TwoClustersOptions extends Options {
  /** Each overrides the shared options. Settings are merged. */
  readonly east?: Options;
  readonly west?: Options;
}

/**
 * Each cluster is a SimWorld with its own SDK client. The machines are `east-broker-1`, `east-client` and so on. There are three brokers in
 * each by default. One is much cheaper.
 */
export class TwoClusters implements AsyncDisposable {
  readonly worlds: SimWorld[] = [];
  /** While true, the links take their sources for Apache Kafka, and use only its protocol. */
  hidesFlotilla = false;
  readonly #shared: Options;

  private constructor(shared: Options) {
    this.#shared = shared;
  }

  static async start({ east, west, ...shared }: TwoClustersOptions = {}): Promise<TwoClusters> {
    const clusters = new TwoClusters(shared);
    await clusters.add('east', east);
    await clusters.add('west', west);
    return clusters;
  }

  /** By convention the first source. */
  get east(): SimWorld {
    return this.worlds[0] as SimWorld;
  }

  get west(): SimWorld {
    return this.worlds[1] as SimWorld;
  }

  get time(): SimCluster['time'] {
    return this.east.cluster.time;
  }

  /** Its `heal` also lifts the faults within the clusters. */
  get network(): SimCluster['network'] {
    return this.east.cluster.network;
  }

  /** Starts one more cluster. */
  async add(name: string, options: Options = {}): Promise<SimWorld> {
    const { seed = 11, settings } = this.#shared;
    const world = await SimWorld.start({
      ...this.#shared,
      seed: seed + this.worlds.length * SEED_STEP,
      ...options,
      settings: { ...settings, ...options.settings },
      beside: this.worlds[0]?.cluster,
      hostPrefix: `${name}-`,
      sourcesOf: (process) => this.#disguised(simSources(() => this.clusters, process)),
    });
    this.worlds.push(world);
    return world;
  }

  #disguised(open: OpenSource): OpenSource {
    return async (link, settings) => {
      const source = await open(link, settings);
      const metadata = source.metadata.bind(source);
      source.metadata = (signal) => metadata(signal).then((found) => (this.hidesFlotilla ? { ...found, isFlotilla: false } : found));
      return source;
    };
  }

  get clusters(): SimCluster[] {
    return this.worlds.map(({ cluster }) => cluster);
  }

  settle<T>(promise: Promise<T>, withinMs = 60_000): Promise<T> {
    return this.time.settle(promise, withinMs);
  }

  /** Creates a link at `to`, which copies `from`. */
  link(name: string, configs: LinkConfigs = {}, from = this.east, to = this.west) {
    return this.settle(to.client.admin.links.create(name, { 'bootstrap.servers': from.cluster.bootstrap, ...configs }));
  }

  /** Lets nothing through between the brokers of two clusters, until the returned function is called. Each client still reaches its own. */
  cut(a = this.east, b = this.west): () => void {
    return this.impose({ blocked: true }, a, b);
  }

  /** Adds a delay to each direction, until the returned function is called. */
  slow(extraMs: number, a = this.east, b = this.west): () => void {
    return this.impose({ extraMs: () => extraMs }, a, b);
  }

  impose(fault: LinkFault, a = this.east, b = this.west): () => void {
    const pairs = a.cluster.machines.flatMap((one) => b.cluster.machines.map((other) => [one.host, other.host] as const));
    return this.network.impose([...pairs, ...pairs.map(([one, other]) => [other, one] as const)], fault);
  }

  /** Checks that no broker has failed, and that a stopped one leaves no timer or connection behind. */
  async [Symbol.asyncDispose](): Promise<void> {
    for (const world of this.worlds.toReversed()) await world[Symbol.asyncDispose]();
    const [failure] = this.clusters.flatMap(({ failures }) => failures);
    if (failure !== undefined) throw failure;
  }
}
