/** The keys of the event source. */
import { type ConfigOf, ignored, type Settings, urlProblem } from 'flotilla/connect';
import { nameProblem, SHARED } from './settings.ts';

export const SETTINGS = {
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
    default: 'fail',
    doc: 'Where to continue if the last event that was read has expired, or else to fail. Events are lost in each case, and the status says so.',
  },
  'salesforce.cdc.long.text': {
    type: 'enum',
    values: ['whole', 'diff'],
    default: 'whole',
    doc: 'Whether a text that Salesforce sends as a diff is read whole by a query, or is passed on as the diff.',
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

/** The validated values of the configuration keys that {@link SETTINGS} declares. */
export type Config = ConfigOf<typeof SETTINGS>;

export function channelOf({ 'salesforce.cdc.channel': changes, 'salesforce.platform.event.name': event }: Config): string {
  return changes === undefined ? `/event/${event}` : `/data/${changes.replace(/^\/data\//, '')}`;
}
