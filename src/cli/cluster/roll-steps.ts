/** What `flotilla cluster roll` restarts together, and in which order. */
import { brokersOn, byMachine, isMachineName, type Location } from '../../base/failure-domains.ts';
import { Failure } from '../failures.ts';

/** Not after a dollar sign, where it is a variable of the shell. */
const MACHINE = /(?<!\$)\{machine\}/;

export interface RollChoice {
  /** Begins there. */
  readonly from?: number;
  /** These and the other brokers of their machines, in this order. */
  readonly brokers?: readonly number[];
  /** These machines, in this order. */
  readonly machine?: readonly string[];
}

/** The brokers of one machine: restarting their supervisor restarts all of them. */
export interface RollStep {
  /** `broker 2`, or `machine big-1`. */
  readonly name: string;
  readonly machine: string | undefined;
  readonly ids: readonly number[];
}

/** By id, the controller's machine last. Errors: {@link Failure} for an unknown broker, BROKER_ID_NOT_REGISTERED for an unknown machine. */
export function stepsOf(brokers: readonly Location[], controllerId: number | undefined, choice: RollChoice): RollStep[] {
  const steps = byMachine(brokers).map((on) => {
    const machine = on[0]?.machine;
    const ids = on.map(({ brokerId }) => brokerId);
    return { name: machine === undefined ? `broker ${ids[0]}` : `machine ${machine}`, machine, ids };
  });
  const stepOf = (id: number): RollStep => {
    const step = steps.find(({ ids }) => ids.includes(id));
    if (step !== undefined) return step;
    throw new Failure(`There is no broker ${id}: there are ${brokers.map(({ brokerId }) => brokerId).join(', ')}.`);
  };
  const first = choice.from === undefined ? undefined : stepOf(choice.from);
  const given = choice.machine?.flatMap((name) => brokersOn(name, brokers).map(({ brokerId }) => brokerId)) ?? choice.brokers;
  if (given !== undefined) return [...new Set(given.map(stepOf))];
  const leads = ({ ids }: RollStep) => Number(ids.some((id) => id === controllerId));
  const order: RollStep[] = steps.toSorted((a, b) => leads(a) - leads(b));
  return first === undefined ? order : order.slice(order.indexOf(first));
}

/** The command for a broker of the step. Errors: {@link Failure} where it asks for a machine that the step lacks. */
export function commandOf(template: string, { name, machine = '' }: RollStep, id: number): string {
  // The name comes from the cluster and goes to a shell.
  if (MACHINE.test(template) && !isMachineName(machine))
    throw new Failure(`The command has {machine}, and ${name} has no broker.machine to put there: use {id}, or choose with --machine.`);
  return template.replaceAll('{id}', String(id)).split(MACHINE).join(machine);
}
