/**
 * Runs brokers as separate processes, started as in production. All broker and client connections go through {@link TcpProxy}: each
 * listener binds one port and advertises a port of the proxy.
 */

import { cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { type BrokerEvent, BrokerProcess } from '../../src/server/processes/broker-process.ts';
import type { SeededRandom } from '../../src/testing/world/random.ts';
import { SmallFileSystem } from '../faults/small-file-system.ts';
import { freePorts } from '../processes.ts';
import { advertising, type Layout, layoutFrom, listening, type Ports, portsNeeded, type Settings, votersAt } from './addresses.ts';
import { CopiedBroker, type CopyOptions } from './copied-broker.ts';
import { buildLibraries, Machine } from './machine.ts';
import { Namespaces } from './namespaces.ts';
import { CLIENTS, openedBy, TcpProxy } from './proxy.ts';
import { RACKS, rackOf } from './racks.ts';
import { type ClientLogin, makeSecurity } from './security.ts';

const CONFIG = 'broker.yaml';
/** Limits the wait for a broker to serve, which never happens if the cluster has lost its majority. */
const SERVES_WITHIN_MS = 120_000;
const LOOPBACK = '127.0.0.1';
/** On a busy machine, a broker may exit long after its disk failed. */
const AFTERMATH_MS = 15_000;
const OF_DISK = /\b(?:EIO|ENOSPC)\b|The disk has not finished a flush/;

export interface ClusterOptions {
  readonly brokers?: number;
  /** The first of the consecutive ports to use. If not set, any free ports are used. */
  readonly port?: number | undefined;
  /** Broker settings as `key=value`. */
  readonly set?: readonly string[] | undefined;
  /** Whether disk, power and clock faults can be injected. Needs a C compiler. */
  readonly machines?: boolean | undefined;
  /** Whether each broker has a network namespace of its own. Needs root. */
  readonly namespaces?: boolean | undefined;
  /** Whether brokers require TLS, logins and the cluster secret. */
  readonly secure?: boolean | undefined;
  /** The loopback port of the store's server. */
  readonly storePort?: number | undefined;
  /** Puts the brokers into racks, and gives each a file system of the size that this returns. Needs permission to mount. */
  readonly diskMegabytes?: ((id: number) => number) | undefined;
}

export class Cluster implements AsyncDisposable {
  readonly directory: string;
  readonly network: TcpProxy;
  /** Undefined if all brokers share one address. */
  readonly namespaces: Namespaces | undefined;
  /** The brokers that formed the cluster. */
  readonly ids: readonly number[];
  /** All of {@link ids}, or with racks one broker in each, so that the others can be decommissioned. */
  readonly controllers: readonly number[];
  /** A broker that is not a controller and runs only while a fault needs it. */
  readonly spare: number;
  readonly bootstrap: string;
  /** Failures that were not injected: brokers that exited by themselves, and copies that misbehaved. */
  readonly crashes: string[] = [];
  /** Brokers that a clone has acted as. The later trace of the original process does not follow from its earlier trace. */
  readonly spokenFor = new Set<number>();
  /** The pids of the clients that can be cut off alone, by their nodes in {@link network}. */
  readonly singleClients = new Map<number, number>();
  /** Whether to keep the cluster's directory for debugging. */
  keep = false;
  /** Undefined if the cluster is not secure. */
  login: ClientLogin | undefined;
  readonly #layout: Layout;
  #set: Settings;
  #brokers: readonly BrokerProcess[] = [];
  readonly #machines: readonly Machine[];
  /** In order of id. Empty if the brokers keep their data in the cluster's directory. */
  readonly #disks: SmallFileSystem[] = [];
  readonly #hasRacks: boolean;
  readonly #copies = new Set<CopiedBroker>();
  /** The node number for all processes that must never connect to this cluster. */
  readonly #elsewhere: number;
  /** Brokers that are allowed to exit by themselves, with one entry per reason. */
  readonly #excused: Excuse[] = [];
  /** When the last excuse of each broker ended. */
  readonly #excusedAtMs = new Map<number, number>();
  #ending = false;

  private constructor(directory: string, layout: Layout, options: ClusterOptions) {
    const { set = [], machines = false, namespaces = false } = options;
    this.directory = directory;
    this.#layout = layout;
    this.#set = Object.fromEntries(set.map((each) => [each.slice(0, each.indexOf('=')), each.slice(each.indexOf('=') + 1)]));
    this.spare = layout.brokers.length;
    this.ids = Array.from({ length: this.spare - 1 }, (_, at) => at + 1);
    this.#hasRacks = options.diskMegabytes !== undefined;
    this.controllers = this.#hasRacks ? this.ids.slice(0, RACKS.length) : this.ids;
    this.#elsewhere = this.spare + 1;
    this.namespaces = namespaces ? new Namespaces([...this.ids, this.spare, this.#elsewhere]) : undefined;
    this.network = new TcpProxy(this.#proxyHost);
    this.bootstrap = this.ids.map((id) => `${this.#proxyHost}:${this.#ports(id).clientProxy}`).join(',');
    const libraries = machines ? buildLibraries(directory) : undefined;
    for (const id of [...this.ids, this.spare]) mkdirSync(this.#home(id));
    this.#configure();
    this.#machines = libraries === undefined ? [] : layout.brokers.map((_, at) => new Machine(this.#home(at + 1), libraries));
  }

  /** Resolves when every broker serves. */
  static async start(options: ClusterOptions = {}): Promise<Cluster> {
    const count = options.brokers ?? 3;
    const layout = layoutFrom(options.port ?? (await freePorts(portsNeeded(count))), count);
    const cluster = new Cluster(mkdtempSync(join(tmpdir(), 'flotilla-jepsen-')), layout, options);
    try {
      // The disks come after the network namespaces, because a mount namespace sees only the mounts that existed before it.
      if (options.diskMegabytes !== undefined) await cluster.#mountDisks(options.diskMegabytes);
      cluster.#brokers = [...cluster.ids, cluster.spare].map((id) => cluster.#processOf(id));
      if (options.secure === true) await cluster.#secure();
      if (options.storePort !== undefined) await cluster.#openStore(options.storePort);
      for (const id of [...cluster.ids, cluster.spare]) await cluster.#open(cluster.#ports(id), id);
      await Promise.all(cluster.ids.map((id) => cluster.broker(id).start()));
      return cluster;
    } catch (error) {
      cluster.keep = true;
      await cluster[Symbol.asyncDispose]();
      throw new Error(`the cluster did not start: see ${cluster.directory}`, { cause: error });
    }
  }

  broker(id: number): BrokerProcess {
    const broker = this.#brokers[id - 1];
    if (broker === undefined) throw new Error(`there is no broker ${id}`);
    return broker;
  }

  /** The host on which a broker listens, behind the proxy. */
  hostOf(id: number): string {
    return this.namespaces?.hostOf(id) ?? LOOPBACK;
  }

  /** The port on which a broker listens for clients, behind the proxy. */
  clientPortOf(id: number): number {
    return this.#ports(id).client;
  }

  machine(id: number): Machine {
    const machine = this.#machines[id - 1];
    if (machine === undefined) throw new Error('the cluster was started without machines that can fail');
    return machine;
  }

  disk(id: number): SmallFileSystem {
    const disk = this.#disks[id - 1];
    if (disk === undefined) throw new Error('the cluster was started without small disks');
    return disk;
  }

  /** Does nothing if the broker is not running. */
  signal(id: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
    const { pid } = this.broker(id);
    if (pid !== undefined) process.kill(pid, signal);
  }

  /** Starts a broker that is down. Resolves when it serves or is killed, or after {@link SERVES_WITHIN_MS}. */
  async start(id: number): Promise<void> {
    // If it failed by itself, #seen has recorded that.
    const serving = this.broker(id)
      .start()
      .catch(() => {});
    await Promise.race([serving, setTimeout(SERVES_WITHIN_MS, undefined, { ref: false })]);
  }

  /** Kills the brokers at once and discards their unsynced data. Returns a description of what was lost. */
  async cutPower(ids: readonly number[], random: SeededRandom): Promise<string> {
    await Promise.all(ids.map((id) => this.broker(id).kill()));
    const losses: string[] = [];
    for (const id of ids) {
      await this.#dead(id);
      const { undone, kept } = this.machine(id).cutPower(random);
      losses.push(`${id} loses ${undone} of ${undone + kept} changes`);
    }
    return losses.join(', ');
  }

  /** Kills the broker and empties its disk. */
  async wipe(id: number): Promise<void> {
    await this.#dead(id);
    const directory = this.#disks[id - 1]?.outside() ?? this.#home(id);
    for (const name of readdirSync(directory)) {
      if (name !== CONFIG) rmSync(join(directory, name), { recursive: true, force: true });
    }
    this.#machines[id - 1]?.forgetUnsynced();
  }

  /** The directory of a broker's segments and snapshots. */
  groupsOf(id: number): string {
    return join(this.#home(id), 'groups');
  }

  /**
   * Allows the broker to exit with a message that matches `words`, until the returned function is called. An exit because of a disk error
   * is allowed for another {@link AFTERMATH_MS}.
   */
  excuse(id: number, words = /(?:)/): () => void {
    const excuse = { id, words };
    this.#excused.push(excuse);
    return () => {
      this.#excused.splice(this.#excused.indexOf(excuse), 1);
      this.#excusedAtMs.set(id, performance.now());
    };
  }

  /**
   * Gives the brokers new peer addresses, updates all configuration files, and restarts the moved brokers. `end` stops one broker. Resolves
   * when they serve.
   */
  async move(ids: readonly number[], end: (broker: BrokerProcess) => Promise<void>): Promise<void> {
    const former = ids.map((id) => this.#ports(id).peerProxy);
    for (const id of ids) {
      const ports = { ...this.#ports(id), peerProxy: this.#layout.free.shift() as number };
      await this.#openToPeers(ports, id);
      this.#layout.brokers[id - 1] = ports;
    }
    this.#configure();
    await Promise.all(ids.map((id) => end(this.broker(id))));
    for (const port of former) this.network.leave(port);
    this.#layout.free.push(...former);
    await Promise.all(ids.map((id) => this.start(id)));
  }

  /** Copies a broker's disk for a second process. `advertises` selects whose addresses the clone advertises. */
  async clone(id: number, advertises: 'its own' | 'the original'): Promise<CopiedBroker> {
    const ports = this.#layout.clone;
    await this.#open(ports, id);
    const { peerProxy, clientProxy } = advertises === 'its own' ? ports : this.#ports(id);
    const settings = { ...listening(this.hostOf(id), ports), ...advertising(this.#proxyHost, peerProxy, clientProxy) };
    return this.#copy({ id, node: id, name: 'clone', settings });
  }

  /** Copies all disks for a second cluster whose configuration files have only its own addresses. `more` adds settings. */
  async backup(more: Settings = {}): Promise<readonly CopiedBroker[]> {
    const host = this.hostOf(this.#elsewhere);
    const { backup } = this.#layout;
    const voters = votersAt(
      host,
      backup.map(({ peer }) => peer),
    );
    const copies = backup.map((ports, at) => {
      const settings = { ...listening(host, ports), ...advertising(host, ports.peer, ports.client), ...voters, ...more };
      return this.#copy({ id: at + 1, node: this.#elsewhere, name: 'backup', settings });
    });
    return Promise.all(copies);
  }

  /** Ends the process of a copy, and deletes its disk. */
  async remove(copy: CopiedBroker): Promise<void> {
    await copy.remove();
    this.#copies.delete(copy);
    if (copy.node === this.#elsewhere) return;
    const { peerProxy, clientProxy } = this.#layout.clone;
    for (const port of [peerProxy, clientProxy]) this.network.leave(port);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#ending = true;
    await Promise.all([...this.#brokers.map((broker) => broker.kill()), ...[...this.#copies].map((copy) => copy.remove())]);
    this.network.close();
    for (const machine of this.#machines) machine[Symbol.dispose]();
    for (const [at, disk] of this.#disks.entries()) {
      if (this.keep) cpSync(disk.outside(), this.#home(at + 1), { recursive: true });
      await disk[Symbol.asyncDispose]();
    }
    this.namespaces?.[Symbol.dispose]();
    if (!this.keep) rmSync(this.directory, { recursive: true, force: true, maxRetries: 3 });
  }

  async #mountDisks(megabytesOf: (id: number) => number): Promise<void> {
    for (const id of [...this.ids, this.spare]) this.#disks.push(await SmallFileSystem.mount(megabytesOf(id)));
    this.#configure();
  }

  #processOf(id: number): BrokerProcess {
    const home = this.#home(id);
    const files = { config: join(home, CONFIG), pid: `${home}.pid`, log: `${home}.log`, data: home };
    const within = [...(this.#disks[id - 1]?.within ?? []), ...(this.namespaces?.within(id) ?? [])];
    const options = { environment: this.#machines[id - 1]?.environment, within };
    return new BrokerProcess(id, `${this.hostOf(id)}:${this.clientPortOf(id)}`, files, (event) => this.#seen(event), options);
  }

  /** Kills the broker until it stays down, because a concurrent fault may restart it. */
  async #dead(id: number): Promise<void> {
    while (this.broker(id).pid !== undefined) await this.broker(id).kill();
  }

  #home(id: number): string {
    return join(this.directory, `broker-${id}`);
  }

  #ports(id: number): Ports {
    return this.#layout.brokers[id - 1] as Ports;
  }

  get #proxyHost(): string {
    return this.namespaces?.host ?? LOOPBACK;
  }

  async #secure(): Promise<void> {
    const { settings, login } = await makeSecurity(this.directory, [...new Set([this.#proxyHost, this.hostOf(this.#elsewhere)])]);
    this.#set = { ...settings, ...this.#set };
    this.login = login;
    this.#configure();
  }

  /** A broker in a namespace can reach the store only through the proxy. Copies that run as another cluster are kept out. */
  async #openStore(port: number): Promise<void> {
    const node = this.#elsewhere + 1;
    const from = (socket: Socket) => (this.#copies.size > 0 && this.#whoOpened(socket) === this.#elsewhere ? undefined : node);
    const proxyPort = await this.network.listen(0, node, { host: LOOPBACK, port }, from);
    this.#set = { ...this.#set, 'flotilla.remote.storage.endpoint': `http://${this.#proxyHost}:${proxyPort}` };
    this.#configure();
  }

  /** Writes the configuration of each broker. */
  #configure(): void {
    const voters = votersAt(
      this.#proxyHost,
      this.controllers.map((id) => this.#ports(id).peerProxy),
    );
    for (const id of [...this.ids, this.spare]) {
      const ports = this.#ports(id);
      const settings = {
        'node.id': id,
        ...listening(this.hostOf(id), ports),
        ...advertising(this.#proxyHost, ports.peerProxy, ports.clientProxy),
        'inter.broker.listener.name': 'INTERNAL',
        'process.roles': this.controllers.includes(id) ? 'broker,controller' : 'broker',
        ...(this.#hasRacks && { 'broker.rack': rackOf(id) }),
        ...voters,
        'log.dirs': this.#disks[id - 1]?.path ?? this.#home(id),
        'default.replication.factor': Math.min(3, this.ids.length),
        ...this.#set,
      };
      // Write and rename, so that a starting broker never reads a partial file.
      writeFileSync(`${this.#home(id)}.yaml`, JSON.stringify(settings, undefined, 2)); // JSON is YAML.
      renameSync(`${this.#home(id)}.yaml`, join(this.#home(id), CONFIG));
    }
  }

  async #copy(options: Pick<CopyOptions, 'id' | 'node' | 'settings'> & { readonly name: string }): Promise<CopiedBroker> {
    const { id, node, name } = options;
    const within = this.namespaces?.within(node);
    const to = join(this.directory, `${name}-${id}`);
    const copy = await CopiedBroker.make({ ...options, from: this.#home(id), to, config: CONFIG, within });
    this.#copies.add(copy);
    return copy;
  }

  /** Makes the proxy accept connections for a process of broker `id`. */
  async #open(ports: Ports, id: number): Promise<void> {
    await this.#openToPeers(ports, id);
    const target = { host: this.hostOf(id), port: ports.client };
    await this.network.listen(ports.clientProxy, id, target, (socket) =>
      this.#isStranger(socket, id) ? undefined : this.#whichClient(socket),
    );
  }

  async #openToPeers({ peer, peerProxy }: Ports, id: number): Promise<void> {
    const target = { host: this.hostOf(id), port: peer };
    await this.network.listen(peerProxy, id, target, (socket) => (this.#isStranger(socket, id) ? undefined : this.#whoOpened(socket)));
  }

  /** Whether a connection to broker `to` comes from a cluster that must not know of this one. */
  #isStranger(socket: Socket, to: number): boolean {
    if (this.#copies.size === 0 || this.#whoOpened(socket) !== this.#elsewhere) return false;
    const what = `a broker of the backup connected to broker ${to}`;
    if (!this.crashes.includes(what)) this.crashes.push(what);
    return true;
  }

  #whichClient(socket: Socket): number {
    return this.singleClients.size === 0 ? CLIENTS : (openedBy(socket, this.singleClients) ?? CLIENTS);
  }

  #whoOpened(socket: Socket): number | undefined {
    const nodes = [...this.ids, this.spare, this.#elsewhere];
    if (this.namespaces !== undefined) return nodes.find((node) => this.hostOf(node) === socket.remoteAddress);
    const processes = [...this.#brokers.map(({ id, pid }) => ({ node: id, pid })), ...this.#copies];
    return openedBy(
      socket,
      processes.flatMap(({ node, pid }) => (pid === undefined ? [] : [[node, pid] as const])),
    );
  }

  #seen({ id, what, detail }: BrokerEvent): void {
    // A broker that is decommissioned before it has joined exits because its registration is rejected.
    const isRemoved = id === this.spare && detail?.includes('was removed from the cluster') === true;
    const isAftermath =
      performance.now() - (this.#excusedAtMs.get(id) ?? Number.NEGATIVE_INFINITY) < AFTERMATH_MS && OF_DISK.test(detail ?? '');
    const isExcused = this.#excused.some((excuse) => excuse.id === id && excuse.words.test(detail ?? ''));
    if (what !== 'failed' || this.#ending || isRemoved || isAftermath || isExcused) return;
    this.crashes.push(`broker ${id} ended by itself: ${detail}`);
  }
}

interface Excuse {
  readonly id: number;
  readonly words: RegExp;
}
