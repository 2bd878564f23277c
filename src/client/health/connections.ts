/** Findings about listeners whose clients have used up a connection limit, or nearly so. */
import { type ConnectionHolder, type ConnectionUsage, isNearlyFull, OPEN_FILES_LIMIT } from '../../base/connection-usage.ts';
import { isOrAre, many, quoted } from '../../base/format-value.ts';
import { finding, type HealthFinding, Tally } from './findings.ts';
import type { HealthView } from './view.ts';

/** How much of one connection limit is in use on one broker's listener. */
interface BrokerUsage extends ConnectionUsage {
  readonly brokerId: number;
}

const PER_ADDRESS_LIMIT = 'max.connections.per.ip';
const MIN_SUGGESTED_LIMIT = 100;

export function connectionFindings({ reports }: HealthView): HealthFinding[] {
  const crowded = [...reports]
    .flatMap(([brokerId, { connectionLimits }]) => connectionLimits.map((usage) => ({ ...usage, brokerId })))
    .filter(isNearlyFull);
  // A per-address limit does not make the listener full, because all other addresses can still connect.
  const isFull = ({ open, max, limit }: BrokerUsage) => open >= max && limit !== PER_ADDRESS_LIMIT;
  const full = crowded.filter(isFull);
  const filling = crowded.filter((usage) => !isFull(usage));
  const fullMessage = `${many(full.length, 'connection limit')} ${isOrAre(full.length)} reached, so new clients can be refused. Brokers, probes and administrators can still connect.`;
  const fillingMessage = `${many(filling.length, 'connection limit')} ${isOrAre(filling.length)} at least 80% used. Clients beyond a limit are refused.`;
  return [
    ...finding('listener-full', tallyOf(full), fullMessage, remedyFor(full)),
    ...finding('listener-filling', tallyOf(filling), fillingMessage, remedyFor(filling)),
  ];
}

function tallyOf(usages: readonly BrokerUsage[]): Tally {
  const tally = new Tally();
  for (const { brokerId, listener, limit, open, max, holders } of usages) {
    const name = limit === OPEN_FILES_LIMIT ? 'the limit on open files' : limit;
    const heldBy = holders.length === 0 ? '' : ` (${holders.map(describeHolder).join(', ')})`;
    tally.add(() => `${listener} of broker ${brokerId}: ${open} of the ${max} connections that ${name} allows${heldBy}`);
  }
  return tally;
}

function describeHolder({ address, protocol, clientId, connections }: ConnectionHolder): string {
  const client = clientId === '' ? '' : ` as ${quoted(clientId)}`;
  return `${connections} from ${address} ${protocol === '' ? 'that have sent nothing' : `by ${protocol}`}${client}`;
}

function remedyFor(usages: readonly BrokerUsage[]): string {
  const limits = new Set(usages.map(({ limit }) => limit));
  const raises = Array.from(limits, (limit) =>
    howToRaise(
      limit,
      usages.filter((usage) => usage.limit === limit),
    ),
  );
  return `Restart the application that holds the connections, and make it reuse one client. If it needs them all, ${raises.join(', and ')}.`;
}

function howToRaise(limit: string, usages: readonly BrokerUsage[]): string {
  if (limit === OPEN_FILES_LIMIT) return "raise `ulimit -n` or systemd's LimitNOFILE= and restart the broker";
  if (limit !== 'max.connections' && limit !== PER_ADDRESS_LIMIT) return `raise ${limit} in the broker's file and restart the broker`;
  const [first, ...others] = new Set(usages.map(({ brokerId }) => brokerId));
  const whose = others.length === 0 ? `broker/${first}` : 'cluster';
  const suggested = Math.max(MIN_SUGGESTED_LIMIT, ...usages.map(({ open, max }) => 2 * Math.max(open, max)));
  const command = `run \`flotilla config set ${whose} ${limit}=${suggested}\``;
  return limit === PER_ADDRESS_LIMIT ? `${command} or raise the address's entry in ${limit}.overrides` : command;
}
