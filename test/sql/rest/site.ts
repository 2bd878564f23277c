/** The HTTP API of one worker in a simulated cluster, with Connect beside it. */
import type { Logger } from '../../../src/base/environment.ts';
import { Client } from '../../../src/client/index.ts';
import { type EngineOptions, SqlEngine } from '../../../src/sql/cluster/engine.ts';
import { BUILT_IN } from '../../../src/sql/functions/index.ts';
import { answer, type RestAnswer, type RestParts, type RestRequest } from '../../../src/sql/rest/api.ts';
import { MemoryDisk } from '../../../src/streams/state/disk.ts';
import { TestConnect } from '../../../src/testing/connect/index.ts';
import { simulate, type TestCluster } from '../../../src/testing/index.ts';
import { MockSystem } from '../../connect/mock-system.ts';

export const SKIPPING = { 'flotilla.sql.on.error': 'skip' };
export const EARLIEST = { 'auto.offset.reset': 'earliest' };
export const ORDERS = `CREATE STREAM orders (id STRING KEY, n BIGINT, price DECIMAL(22, 2))
  WITH (KAFKA_TOPIC='orders', VALUE_FORMAT='JSON', PARTITIONS=1);`;
export const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

const SETTINGS = { 'offsets.topic.num.partitions': 1, 'transaction.state.log.num.partitions': 1 };

export function withSite(
  scenario: (site: Site, cluster: TestCluster) => Promise<void>,
  limits?: EngineOptions['limits'],
): Promise<unknown> {
  return simulate({ seeds: [1], brokers: 1, faults: [], settings: SETTINGS }, async (cluster) => {
    const machine = cluster.world.client('worker');
    const { environment, cryptography } = machine;
    const logged: string[] = [];
    const write = (event: string, fields = {}) => void logged.push(`${event} ${JSON.stringify(fields)}`);
    const log: Logger = { debug: write, info: write, warn: write, error: write, child: () => log };
    const system = new MockSystem();
    const connect = await TestConnect.start({ cluster, plugins: system.plugins, log });
    const access = { client: await Client.open(machine, { bootstrap: cluster.bootstrap, logger: log }), environment, log };
    const engine = await SqlEngine.start({
      ...access,
      limits,
      url: 'http://worker:8083',
      directory: 'state',
      functions: BUILT_IN,
      signal: new AbortController().signal,
      platform: { cryptography, fetch: () => Promise.reject(new Error('There is one worker.')), openDisk: async () => new MemoryDisk() },
      disk: { list: async () => [], removeTree: async () => {} },
    });
    const connectors: RestParts['connectors'] = {
      list: (call) => connect.ask((own) => own.list(call)),
      get: (name, call) => connect.ask((own) => own.get(name, call)),
      create: (name, config, call) => connect.ask((own) => own.create(name, config, 'RUNNING', call)),
      delete: (name, call) => connect.ask((own) => own.delete(name, call)),
      topics: (name, call) => connect.ask((own) => own.topics(name, call)),
      plugins: async () => [
        { class: 'MockSource', type: 'source', version: '1' },
        { class: 'Cast', type: 'transformation' },
      ],
    };
    try {
      await scenario(new Site({ ...access, engine, connectors }, system, logged), cluster);
    } finally {
      environment.kill();
      await connect.close();
    }
  });
}

export async function textOf({ body }: RestAnswer): Promise<string> {
  let text = '';
  for await (const chunk of typeof body === 'string' ? [body] : body) text += chunk;
  return text;
}

export class Site {
  readonly parts: RestParts;
  readonly system: MockSystem;
  readonly logged: readonly string[];

  constructor(parts: RestParts, system: MockSystem, logged: readonly string[]) {
    this.parts = parts;
    this.system = system;
    this.logged = logged;
  }

  /** `line` is a method and a URL. A body that is not a string is sent as JSON. */
  open(line: string, given: unknown = '', more: Partial<RestRequest> = {}): Promise<RestAnswer> {
    const [method = '', path = '', search = ''] = line.split(/[ ?]/);
    const body = typeof given === 'string' ? given : JSON.stringify(given);
    async function* lines() {
      yield body.split('\n');
    }
    const caller = { principal: 'User:ANONYMOUS', host: '10.0.0.9' };
    const request = { method, path, search, body, lines, caller, accept: '', signal: new AbortController().signal };
    return answer(this.parts, { ...request, closeElsewhere: async () => false, ...more });
  }

  async call(line: string, given?: unknown, more?: Partial<RestRequest>) {
    const answered = await this.open(line, given, more);
    const text = await textOf(answered);
    return { status: answered.status, type: answered.headers['content-type'], text, json: () => JSON.parse(text) };
  }

  /** Resolves with the entities, or with the error. */
  async ksql(ksql: string, more: object = {}) {
    return (await this.call('POST /ksql', { ksql, streamsProperties: EARLIEST, ...more })).json();
  }

  /** Starts a push query. Its `text` grows until it has `ended`. */
  async follow(line: string, given: unknown, more?: Partial<RestRequest>) {
    const { body } = await this.open(line, given, more);
    const following = { text: '', ended: Promise.resolve(), id: () => /"queryId":"(\w+)"/.exec(following.text)?.[1] };
    following.ended = (async () => {
      for await (const chunk of body) following.text += chunk;
    })();
    await sleep(1);
    return following;
  }
}
