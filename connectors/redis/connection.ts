/** A connection to one Redis server, or to the primaries of a cluster. */
import {
  ConnectorError,
  type Context,
  connectionError,
  type Endpoint,
  endpointOf,
  firstThatAnswers,
  type Host,
  LoginError,
  OutageError,
  parseHost,
  tlsOf,
} from 'flotilla/connect';
import { type Config, DEFAULT_PORT } from './settings.ts';

/** A command's name and arguments. The first argument, if any, is the key by which a cluster routes it. */
export type Command = [name: string, ...args: (string | Buffer)[]];

/** A range of slots, and the nodes that hold it. */
type Shard = [first: number, last: number, ...nodes: [host: string | null, port: number][]];

interface Client {
  readonly isOpen: boolean;
  connect(): Promise<unknown>;
  destroy(): void;
  on(event: 'error', listener: (error: Error) => void): unknown;
}

/** Matches temporary errors: the server is starting, busy, full, or not a primary at the moment. */
const TEMPORARY_ERROR =
  /^(?:LOADING|BUSY|OOM|MISCONF|READONLY|MASTERDOWN|NOREPLICAS|CLUSTERDOWN|TRYAGAIN|UNBLOCKED|ERR WAIT cannot be used with replica|ERR max number)/;
const KEYS: readonly (readonly [RegExp, keyof Config])[] = [
  [/^(?:WRONGPASS|NOAUTH|ERR .*AUTH|ERR invalid password)/, 'redis.password'],
  [/^NOPERM/, 'redis.username'],
  [/^(?:MOVED|CROSSSLOT)|cluster/, 'redis.client.mode'],
  [/DB index/, 'redis.database'],
];

/** One connection, which never reconnects. It dials only addresses that are allowed. */
export class Connection {
  readonly #context: Context<Config>;
  readonly #place: string;
  readonly #library: typeof import('@redis/client');
  #client: Client | undefined;
  #send: (command: Command) => Promise<unknown> = () => Promise.reject(new Error('The connection is not open.'));
  /** Returns a function for each primary, which sends it a command. */
  #primaries = (): ((command: Command) => Promise<unknown>)[] => [this.#send];
  #tellsRole = true;

  private constructor(context: Context<Config>, { name, port }: Host, library: typeof import('@redis/client')) {
    this.#context = context;
    this.#place = `Redis at ${name}:${port}`;
    this.#library = library;
  }

  /** Connects to the first server that answers, skipping replicas. @throws OutageError; ConnectorError */
  static async open(context: Context<Config>): Promise<Connection> {
    const library = await import('@redis/client');
    const hosts = context.config['redis.hosts'].flatMap((each) => parseHost(each, DEFAULT_PORT) ?? []);
    return firstThatAnswers(hosts, async (host) => {
      const connection = new Connection(context, host, library);
      try {
        await connection.#toServer(host);
        if (connection.isCluster) await connection.#toCluster(host);
        await connection.#requirePrimary();
        return connection;
      } catch (error) {
        connection.close();
        throw error;
      }
    });
  }

  get isCluster(): boolean {
    return this.#context.config['redis.client.mode'] === 'Cluster';
  }

  /** Sends the commands together, and returns their replies. @throws OutageError; ConnectorError */
  run(commands: readonly Command[]): Promise<unknown[]> {
    return this.#within('redis.operation.timeout.ms', Promise.all(commands.map(this.#send)));
  }

  /** Resolves once the writes are on the primaries. @throws as {@link run} does */
  async write(commands: readonly Command[]): Promise<void> {
    // The role is checked in the same pipeline. The server answers in order, so it reports the role that it has after the writes.
    await Promise.all([this.run(commands), this.#requirePrimary()]);
  }

  /** Waits until this many replicas have the writes. A list has a number for each primary. @throws as {@link run} does */
  async waitForReplicas(wanted: number | readonly number[]): Promise<void> {
    const wantedAt = (at: number) => (typeof wanted === 'number' ? wanted : (wanted[at] ?? 0));
    if (this.#primaries().every((_, at) => wantedAt(at) === 0)) return;
    const timeoutMs = this.#context.config['redis.operation.timeout.ms'] >> 1;
    const counts = await this.#runOnPrimaries((at) => ['WAIT', String(wantedAt(at)), String(timeoutMs)]);
    const short = counts.findIndex((count, at) => Number(count) < wantedAt(at));
    if (short < 0) return;
    throw new OutageError(
      `${this.#place} has the writes on ${counts[short]} replicas, and the sink waits for ${wantedAt(short)}. If a replica is gone for ` +
        'good, restart the task, or lower redis.wait.replicas.',
    );
  }

  /** Returns each primary's replication id, and the number of its replicas that are online. @throws as {@link run} does */
  async replication(): Promise<{ readonly id: string; readonly replicas: number }[]> {
    const infos = await this.#runOnPrimaries(() => ['INFO', 'replication']).catch((cause: unknown) => {
      if (!(cause instanceof ConnectorError) || cause instanceof LoginError) throw cause;
      const advice = 'Let the user run INFO and WAIT, or set redis.wait.replicas to their number.';
      throw new ConnectorError(`${this.#place} does not tell the sink its replicas. ${advice}`, { key: 'redis.wait.replicas', cause });
    });
    return infos.map(String).map((info) => ({
      id: /^master_replid:(\w+)/m.exec(info)?.[1] ?? '',
      replicas: info.match(/^slave\d+:.*\bstate=online\b/gm)?.length ?? 0,
    }));
  }

  /** Returns what the primaries answer to `INFO`, or nothing if the user may not ask. */
  async info(): Promise<string> {
    return (await this.#runOnPrimaries(() => ['INFO']).catch(unlessRefused)).join('\n');
  }

  close(): void {
    if (this.#client?.isOpen) this.#client.destroy();
  }

  /**
   * Throws if the server is a replica, because a replica may accept writes and drop them at its next sync. The role is read with `HELLO`,
   * which needs no permission. If a proxy refuses `HELLO`, the check is skipped from then on.
   */
  async #requirePrimary(): Promise<void> {
    if (this.isCluster || !this.#tellsRole) return;
    const [fields] = await this.run([['HELLO', '2']]).catch(unlessRefused);
    if (!Array.isArray(fields)) this.#tellsRole = false;
    else if (fields[fields.indexOf('role') + 1] === 'replica')
      throw new OutageError(`${this.#place} is a replica. Add its primary to redis.hosts.`);
  }

  /** Sends each primary the command that `commandOf` returns for its index. */
  #runOnPrimaries(commandOf: (at: number) => Command): Promise<unknown[]> {
    const answers = this.#primaries().map((send, at) => send(commandOf(at)));
    return this.#within('redis.operation.timeout.ms', Promise.all(answers));
  }

  async #toServer(host: Host): Promise<void> {
    const { socket, ...options } = this.#options();
    const database = this.isCluster ? 0 : this.#context.config['redis.database'];
    const client = this.#library.createClient({ ...options, RESP: 2, database, socket: { ...socket, ...(await this.#endpointOf(host)) } });
    this.#send = (command) => client.sendCommand(command);
    await this.#connect(client);
  }

  /** Connects to a cluster. The library gets only node addresses that are already checked, so a new node needs a new connection. */
  async #toCluster(seed: Host): Promise<void> {
    const [shards] = (await this.run([['CLUSTER', 'SLOTS']])) as [Shard[]];
    const nodes = new Map<string, Endpoint>();
    for (const [name, port] of shards.flatMap(([, , ...each]) => each))
      if (!nodes.has(`${name}:${port}`)) nodes.set(`${name}:${port}`, await this.#endpointOf({ name: name || seed.name, port }));
    const nodeAddressMap = (address: string) => {
      const endpoint = nodes.get(address);
      if (endpoint === undefined) throw new OutageError(`The cluster of ${this.#place} has a new node at ${address}.`);
      return endpoint;
    };
    const rootNodes = [{ socket: await this.#endpointOf(seed) }];
    const cluster = this.#library.createCluster({ RESP: 2, rootNodes, defaults: this.#options(), nodeAddressMap });
    this.close();
    this.#send = (command) => cluster.sendCommand(command[1], false, command);
    this.#primaries = () => cluster.masters.map((node) => async (command) => (await cluster.nodeClient(node)).sendCommand(command));
    await this.#connect(cluster);
  }

  async #connect(client: Client): Promise<void> {
    this.#client = client;
    // Error events are ignored, because each command that fails reports the error again.
    client.on('error', () => {});
    await this.#within('redis.socket.connect.timeout.ms', client.connect());
  }

  #options() {
    const { config } = this.#context;
    const username = config['redis.username'];
    const password = config['redis.password']?.reveal();
    const socket = { reconnectStrategy: false, connectTimeout: 0, ...(config['redis.ssl.enabled'] && { tls: true }) };
    return {
      ...(username && { username }),
      ...(password && { password }),
      // Maintenance notices are disabled, because one would move the client to an address that nobody has checked.
      maintNotifications: 'disabled' as const,
      commandOptions: { timeout: 0 },
      socket: socket as { reconnectStrategy: false },
    };
  }

  #endpointOf(host: Host): Promise<Endpoint> {
    const { config } = this.#context;
    return endpointOf(this.#context, host, config['redis.ssl.enabled'] ? tlsOf('redis.', config) : undefined);
  }

  async #within<Result>(timeout: keyof Config & `${string}.ms`, answer: Promise<Result>): Promise<Result> {
    try {
      return await this.#context.within(this.#context.config[timeout], this.#place, answer);
    } catch (error) {
      if (!(error instanceof this.#library.ErrorReply)) throw connectionError(this.#place, error);
      const text = `${this.#place} answered: ${error.message.replace(/\.$/, '')}.`;
      if (TEMPORARY_ERROR.test(error.message) || (this.isCluster && /^(?:MOVED|ASK)/.test(error.message))) throw new OutageError(text);
      const key = KEYS.find(([pattern]) => pattern.test(error.message))?.[1] ?? 'redis.hosts';
      if (key === 'redis.password') throw new LoginError(`${text} Check ${key}.`, { key });
      throw new ConnectorError(`${text} Check ${key}.`, { key });
    }
  }
}

/** Turns a refusal into an empty result, for a command that the sink can do without. */
function unlessRefused(error: unknown): unknown[] {
  if (error instanceof ConnectorError) return [];
  throw error;
}
