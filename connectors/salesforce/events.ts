/** Subscribes to change events or platform events. The offset of `{ channel }` is `{ replayId }`, in base64. */
import {
  type AvroReader,
  type ConfigOf,
  ConnectorError,
  type Context,
  defineSource,
  fileFormats,
  ignored,
  type Schema,
  type Settings,
  type SourceBatch,
  type SourceContext,
  type SourceRecord,
  type Struct,
  urlProblem,
} from 'flotilla/connect';
import { Org } from './org.ts';
import { PubSub, ReplayExpired } from './pub-sub.ts';
import { loginProblems, nameProblem, SHARED, TESTED, topicOf } from './settings.ts';

const SETTINGS = {
  'salesforce.cdc.channel': {
    type: 'string',
    default: null,
    aliases: ['salesforce.cdc.name'],
    check: (name) => nameProblem(name.replace(/^\/data\//, '')),
    importance: 'high',
    doc: 'The change events to read: `AccountChangeEvent` for one object, `ChangeEvents` for all, or a channel of your own.',
  },
  'salesforce.platform.event.name': {
    type: 'string',
    default: null,
    check: nameProblem,
    importance: 'high',
    doc: 'The platform event to read instead, such as `Shipment__e`.',
  },
  ...SHARED,
  'salesforce.initial.start': {
    type: 'enum',
    values: ['latest', 'all'],
    default: 'latest',
    importance: 'medium',
    doc: 'Whether a new connector reads only new events, or also those of the last three days.',
  },
  'invalid.replay.id.behaviour': {
    type: 'enum',
    values: ['all', 'latest', 'fail'],
    default: 'all',
    doc: 'Where to go on if the last event that was read has expired, or else to fail. Events are lost in each case, and the log says so.',
  },
  'salesforce.pubsub.url': {
    type: 'string',
    default: 'https://api.pubsub.salesforce.com:7443',
    check: urlProblem,
    doc: 'The endpoint of the Pub/Sub API.',
  },
  'salesforce.channel.': ignored('The channel has its own list of objects.'),
  'salesforce.version': ignored('The Pub/Sub API has one version.'),
} as const satisfies Settings;

type Config = ConfigOf<typeof SETTINGS>;

const KEY: Schema = { type: 'string', optional: true };
const HEADER = 'ChangeEventHeader';
const FIELD_LISTS = ['changedFields', 'nulledFields', 'diffFields'];
const MAX_SCHEMAS = 1_000;

export const salesforceEventSource = defineSource({
  name: 'salesforce-event-source',
  classes: ['Cdc', 'PlatformEvent'].map((name) => `io.confluent.salesforce.Salesforce${name}SourceConnector`),
  doc: `Writes Salesforce's change events or platform events to a topic. ${TESTED}`,
  config: SETTINGS,
  check: (config) => [
    ...loginProblems(config),
    ...((config['salesforce.cdc.channel'] === undefined) === (config['salesforce.platform.event.name'] === undefined)
      ? [{ key: 'salesforce.cdc.channel', message: 'Set either this key or salesforce.platform.event.name.' }]
      : []),
  ],
  validate: async (context) => {
    (await connect(context)).close();
    return [];
  },
  checkOffset: ({ channel }, { replayId }) =>
    typeof channel === 'string' && typeof replayId === 'string'
      ? undefined
      : 'The partition needs a `channel`, and the offset a `replayId` in base64.',
  async *read(context) {
    const { config, log } = context;
    const pubSub = await connect(context);
    const stored = context.offset({ channel: channelOf(config) })?.['replayId'];
    try {
      yield* follow(context, pubSub, stored === undefined ? config['salesforce.initial.start'] : Buffer.from(String(stored), 'base64'));
    } catch (error) {
      if (!(error instanceof ReplayExpired)) throw error;
      const [start, lost] = [config['invalid.replay.id.behaviour'], 'Salesforce keeps events for three days, so some may be lost.'];
      if (start === 'fail') throw new ConnectorError(`${error.message} ${lost} To go on, set invalid.replay.id.behaviour=all.`);
      log.warn('salesforce.events-expired', {
        channel: channelOf(config),
        advice: `${lost} salesforce-query-source reads the records again.`,
      });
      yield* follow(context, pubSub, start);
    } finally {
      pubSub.close();
    }
  },
});

function channelOf({ 'salesforce.cdc.channel': changes, 'salesforce.platform.event.name': event }: Config): string {
  return changes === undefined ? `/event/${event}` : `/data/${changes.replace(/^\/data\//, '')}`;
}

async function connect(context: Context<Config>): Promise<PubSub> {
  const { config } = context;
  const pubSub = await PubSub.open(context, config['salesforce.pubsub.url'], await new Org(context).logIn());
  try {
    if (await pubSub.canSubscribe(channelOf(config))) return pubSub;
    throw new ConnectorError(`${pubSub.place} does not let this user subscribe to ${channelOf(config)}.`, {
      key: 'salesforce.cdc.channel',
    });
  } catch (error) {
    pubSub.close();
    throw error;
  }
}

async function* follow(context: SourceContext<Config>, pubSub: PubSub, start: 'latest' | 'all' | Uint8Array): AsyncGenerator<SourceBatch> {
  const { config } = context;
  const channel = channelOf(config);
  const readers = new Map<string, AvroReader>();
  const formats = await fileFormats();
  // This tells the worker that an outage is over, even if the channel is quiet.
  yield { records: [] };
  for await (const { events, latestReplayId } of pubSub.subscribe(channel, start)) {
    const records: SourceRecord[] = [];
    for (const { schemaId, payload } of events) {
      if (readers.size >= MAX_SCHEMAS) readers.clear();
      const reader = readers.get(schemaId) ?? formats.avro(await pubSub.schema(schemaId));
      readers.set(schemaId, reader);
      records.push(recordOf(config, reader.schema, reader.read(payload, 1)[0] as Struct));
    }
    const replayId = events.at(-1)?.replayId ?? latestReplayId;
    yield {
      records,
      partition: { channel },
      offset: replayId.length > 0 ? { replayId: Buffer.from(replayId).toString('base64') } : undefined,
    };
  }
}

function recordOf(config: Config, valueSchema: Schema | undefined, event: Struct): SourceRecord {
  const header = event[HEADER] as Struct | undefined;
  const topic = topicOf(config, String(header?.['entityName'] ?? channelOf(config).replace(/.*\//, '')));
  if (header === undefined) return { topic, valueSchema, value: event };
  const lists = FIELD_LISTS.filter((name) => Array.isArray(header[name])).map((name) => [
    name,
    (header[name] as string[]).flatMap((bitmap) => fieldsIn(bitmap, valueSchema)),
  ]);
  const value = { ...event, [HEADER]: { ...header, ...Object.fromEntries(lists) } };
  return { topic, keySchema: KEY, key: (header['recordIds'] as string[])[0] ?? null, valueSchema, value };
}

/** `0xHEX` has a bit for each field of the event, from the lowest on. `N-0xHEX` has them for the parts of its field N, such as a name. */
function fieldsIn(bitmap: string, schema: Schema | undefined): string[] {
  const [, position, digits] = /^(?:(\d+)-)?(0x[\da-f]+)$/i.exec(bitmap) ?? [];
  const parent = position === undefined ? undefined : schema?.fields?.[Number(position)];
  const holder = position === undefined ? schema : parent?.schema;
  // A name is a union of its parts and a plain text.
  const fields = (holder?.name?.endsWith('.Union') ? holder.fields?.find((each) => each.schema.fields)?.schema : holder)?.fields;
  if (digits === undefined || fields === undefined) return [bitmap];
  const bits = BigInt(digits.toLowerCase());
  return fields.filter((_, at) => (bits >> BigInt(at)) & 1n).map(({ name }) => (parent ? `${parent.name}.${name}` : name));
}
