/**
 * Which brokers fail together, and the one rule by which the cluster chooses brokers for replicas:
 *
 * - A partition gets no second replica on a machine ({@link mayHold}). Where no other machine is free, the request is refused or the replica waits.
 * - Of the brokers that are left, one on the rack with the fewest replicas of the partition is best ({@link bySharing}).
 */
import { FlotillaError } from './errors.ts';

/** Where a broker runs: its `broker.rack` and `broker.machine`. */
export interface Location {
  readonly brokerId: number;
  readonly rack?: string | undefined;
  readonly machine?: string | undefined;
}

/** Keys that are equal for brokers which fail together. */
export interface Domains {
  readonly rack: string;
  readonly machine: string;
}

/** A broker without a machine is a machine of its own, and a machine without a rack is a rack of its own. */
export function domainsOf({ brokerId, rack, machine: name }: Location): Domains {
  const machine = name === undefined ? `broker ${brokerId}` : `machine ${name}`;
  return { machine, rack: rack === undefined ? machine : `rack ${rack}` };
}

/** How many of `others` fail together with `one`. */
export function sharing(level: keyof Domains, one: Domains, others: readonly Domains[]): number {
  let count = 0;
  for (const other of others) if (other[level] === one[level]) count++;
  return count;
}

/**
 * Whether a replica may go to `to`, beside the partition's `others`.
 * A replica that shares its machine already (`from`) may go wherever it shares no more than it does now.
 */
export function mayHold(to: Domains, others: readonly Domains[], from?: Domains): boolean {
  return sharing('machine', to, others) <= (from === undefined ? 0 : sharing('machine', from, others));
}

/** Below 0 where `a` is the better place for a replica beside the partition's `others`. */
export function bySharing(a: Domains, b: Domains, others: readonly Domains[]): number {
  return sharing('machine', a, others) - sharing('machine', b, others) || sharing('rack', a, others) - sharing('rack', b, others);
}

/** The brokers of each machine, in the order given. */
export function byMachine<Broker extends Location>(brokers: Iterable<Broker>): Broker[][] {
  const machines = new Map<string, Broker[]>();
  for (const broker of brokers) {
    const { machine } = domainsOf(broker);
    machines.set(machine, [...(machines.get(machine) ?? []), broker]);
  }
  return [...machines.values()];
}

export function onOneMachine(a: Location | undefined, b: Location | undefined): boolean {
  return a !== undefined && b !== undefined && (a.brokerId === b.brokerId || (a.machine !== undefined && a.machine === b.machine));
}

/** The brokers of the machine with this name, as a person typed it. Errors: BROKER_ID_NOT_REGISTERED where it has none. */
export function brokersOn<Broker extends Location>(typed: string, brokers: readonly Broker[]): Broker[] {
  const found = brokers.filter(({ machine }) => machine === machineName(typed));
  if (found.length > 0) return found;
  const names = [...new Set(brokers.flatMap(({ machine }) => machine ?? []))].sort().join(', ');
  const known = names === '' ? 'no broker has a broker.machine' : `there are ${names}`;
  throw new FlotillaError('BROKER_ID_NOT_REGISTERED', `There is no machine '${typed}': ${known}.`);
}

/** A name as it is stored. Like a host name it has no case, so that two spellings are not two machines. */
export function machineName(typed: string): string {
  return typed.trim().toLowerCase();
}

/** Such a name is safe in a shell command. */
export function isMachineName(name: string): boolean {
  return /^[a-z\d_][a-z\d._:-]{0,254}$/.test(name);
}
