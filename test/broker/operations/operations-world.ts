import type { ErrorCode, FlotillaError } from '../../../src/base/errors.ts';
import type { BrokerOperations } from '../../../src/broker/operations/broker-operations.ts';
import type { Call } from '../../../src/broker/operations/call.ts';
import { SimWorld } from '../sim-world.ts';
import { call } from './one-of-three.ts';

/** Three production brokers, with the operations that they offer to clients of any protocol. */
export class OperationsWorld implements AsyncDisposable {
  readonly sim: SimWorld;

  private constructor(sim: SimWorld) {
    this.sim = sim;
  }

  static async start(settings: Readonly<Record<string, string | number>> = {}): Promise<OperationsWorld> {
    return new OperationsWorld(await SimWorld.start({ settings }));
  }

  async served(brokerId: number): Promise<BrokerOperations> {
    const { operations } = this.sim.cluster.machine(brokerId);
    if (operations === undefined) throw new Error(`broker ${brokerId} has never run`);
    return this.sim.settle(operations);
  }

  /** Runs the operation on a broker. */
  async ask<T>(brokerId: number, operation: (served: BrokerOperations, call: Call) => Promise<T> | T): Promise<T> {
    const served = await this.served(brokerId);
    return this.sim.settle(Promise.resolve(operation(served, call)));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.sim[Symbol.asyncDispose]();
  }
}

/** `CODE: message`, or `done`. */
export function outcomeText({ error }: { readonly error: FlotillaError | undefined }): string {
  return error === undefined ? 'done' : `${error.code}: ${error.message}`;
}

export function codeOf({ error }: { readonly error: FlotillaError | undefined }): ErrorCode | undefined {
  return error?.code;
}
