/** Producer ids that this broker has in hand: the controller gives them in blocks, so that a producer mostly starts without it. */
import { BROKER } from '../../security/principal.ts';
import type { Call } from './call.ts';
import { allocateProducerIds } from './cluster.ts';
import type { ControllerContext } from './decisions.ts';

/** Ids of one block. What is left of it when the process ends is never given out. */
export const BLOCK = 1_000;

export class ProducerIds {
  readonly #context: ControllerContext;
  #next = 0;
  #end = 0;
  #allocating: Promise<void> | undefined;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Another one each time, over all brokers. Errors: those of allocateProducerIds. */
  async next(call: Call): Promise<number> {
    this.#context.broker.rights.require(call.caller, 'get-producer-id');
    while (this.#next === this.#end) {
      // Those that wait fail with the call that asks, and their clients try again.
      this.#allocating ??= this.#allocate(call);
      await this.#allocating;
    }
    return this.#next++;
  }

  /** The block is this broker's own, whoever needs its first id. */
  async #allocate({ caller, signal, timeoutMs, forwarded }: Call): Promise<void> {
    const call = { caller: { ...caller, principal: BROKER }, signal, timeoutMs, forwarded };
    try {
      const { first, count } = await allocateProducerIds(this.#context, call, BLOCK);
      this.#next = first;
      this.#end = first + count;
    } finally {
      this.#allocating = undefined;
    }
  }
}
