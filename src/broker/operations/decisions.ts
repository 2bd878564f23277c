/** What the controller decides for a caller: it is asked, wherever it is, and the answer comes once this broker knows of the decision itself. */
import { FlotillaError } from '../../base/errors.ts';
import type { Controller, ControllerHint } from '../../controller/types.ts';
import type { MetadataImage } from '../../metadata/image.ts';
import { until } from '../time/image-wait.ts';
import { type Allowance, type Call, inTime, type Terms } from './call.ts';
import type { BrokerContext } from './context.ts';

/** What an operation has that takes the controller. */
export interface ControllerContext {
  readonly broker: BrokerContext;
  /** Goes to the quorum's leader, wherever that is. */
  readonly controller: Controller;
  /** This broker's own part of the quorum, for what another broker forwarded. @throws NOT_CONTROLLER where it has none. */
  readonly local: () => Controller;
  /** Who leads the quorum; undefined: not known here. */
  readonly hint: () => ControllerHint | undefined;
}

/** The controller has decided, and this broker did not see it carried out in time: as the error says, but for what was decided. */
export class UnseenDecisionError extends FlotillaError {
  readonly decision: unknown;
  constructor(cause: FlotillaError, decision: unknown) {
    super(cause.code, cause.message, { cause });
    this.decision = decision;
  }
}

/** Where the decision stands in the metadata log. */
interface Decision {
  readonly index: number;
}

export interface Deciding<D extends Decision> {
  /** For errors: `creating topic orders`. */
  readonly what: string;
  readonly ask: (controller: Controller, signal: AbortSignal) => Promise<D>;
  /** Nothing changes, so nothing is waited for. */
  readonly validateOnly?: boolean;
  /** How many partitions it creates or deletes, for the caller's `controller_mutation_rate`. */
  readonly partitions?: number | undefined;
  /** Until this holds here, it is not carried out. Default: it is as soon as this broker knows of it. */
  readonly carriedOut?: ((image: MetadataImage, decision: D) => boolean) | undefined;
}

/** Errors: those of the controller; THROTTLING_QUOTA_EXCEEDED; {@link UnseenDecisionError}. */
export async function decide<D extends Decision>(context: ControllerContext, call: Call, deciding: Deciding<D>): Promise<D> {
  const { metadata, quotas } = context.broker;
  const { what, ask, validateOnly = false, partitions, carriedOut } = deciding;
  // What was passed on has been counted where the client asked.
  const counts = partitions !== undefined && !validateOnly && !call.forwarded;
  const giveBack = counts ? quotas.changeTopics(call.caller, partitions, call.isLenient ?? false) : undefined;
  const decided: D[] = [];
  try {
    return await inTime(context.broker, call, what, async ({ signal }) => {
      const decision = await ask(controllerFor(context, call), signal);
      decided.push(decision);
      // A broker that passed the call on waits itself.
      if (call.forwarded || validateOnly) return decision;
      await metadata.reached(decision.index, signal);
      if (carriedOut !== undefined) await until(metadata, (image) => carriedOut(image, decision), signal);
      return decision;
    });
  } catch (error) {
    if (decided.length === 0) giveBack?.();
    throw decided.length > 0 && error instanceof FlotillaError ? new UnseenDecisionError(error, decided[0]) : error;
  }
}

/** What was forwarded once is not forwarded again: the quorum's leader may have changed meanwhile, and the sender asks anew. */
export function controllerFor({ local, controller }: ControllerContext, { forwarded }: Pick<Terms, 'forwarded'>): Controller {
  return forwarded ? local() : controller;
}

/** How long a call waits for metadata that its caller knows of; then it had better ask another broker. */
const METADATA_PATIENCE_MS = 2_000;

/** Resolves once this broker knows the metadata up to an index that the caller has learnt from another. Errors: REQUEST_TIMED_OUT, ABORTED. */
export async function awaitMetadata(broker: BrokerContext, index: number, signal: Allowance['signal']): Promise<void> {
  const { metadata } = broker;
  const isAhead = index > metadata.image.index;
  if (!isAhead) return;
  await inTime(broker, { signal, timeoutMs: METADATA_PATIENCE_MS }, `waiting for metadata of index ${index}`, (allowance) =>
    metadata.reached(index, allowance.signal),
  );
}
