/** A member that sends its records as server-sent events and receives acknowledgements as separate requests. */
import { FlotillaError } from '../../../base/errors.ts';
import type { LocalBroker } from '../local-broker.ts';
import { eventText } from '../records/events.ts';
import type { Gateway } from '../records/gateway.ts';
import { Member } from './member.ts';
import type { MemberInput, RecordPosition } from './shapes.ts';

/** The open members by broker and stream id. One process may run several brokers. The connection limit bounds the map's size. */
const streams = new WeakMap<LocalBroker, Map<string, Member>>();

export async function* memberEvents(gateway: Gateway, input: MemberInput): AsyncGenerator<string> {
  await using member = await Member.join(gateway, input);
  const open = streams.getOrInsertComputed(gateway.broker, () => new Map<string, Member>());
  open.set(member.id, member);
  try {
    for await (const { type, ...data } of member.messages())
      yield 'records' in data ? data.records.map((record) => eventText(record)).join('') : eventText(data, { name: type });
  } finally {
    open.delete(member.id);
  }
}

/** Resolves after the commit, with the number of newly acknowledged records. Throws RESOURCE_NOT_FOUND or a commit error. */
export async function acknowledge(
  { broker, caller, signal }: Gateway,
  stream: string,
  positions: readonly RecordPosition[],
): Promise<number> {
  const member = streams.get(broker)?.get(stream);
  if (!member?.isOf(caller)) {
    const own = broker.id;
    const named = Number(/^\d{1,9}(?=\.)/.exec(stream)?.[0] ?? own);
    const message =
      named === own
        ? 'You have no such stream. If it has ended, its records will be delivered again.'
        : `That stream is on broker ${named}, and this is broker ${own}. Send the request there, or use a WebSocket.`;
    throw new FlotillaError('RESOURCE_NOT_FOUND', message);
  }
  const count = member.acknowledge(positions);
  await member.commit(signal, positions);
  return count;
}
