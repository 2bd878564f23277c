/**
 * Stores in the metadata the groups that each user's newest token claims. Resources that run in the user's name, such as connectors, then
 * lose a group when the user does. No login waits for the write, so users can log in while there is no controller.
 */
import { FlotillaError } from '../../../base/errors.ts';
import { pause } from '../../../base/pause.ts';
import { type Claim, claimKey } from '../../../security/groups.ts';
import { withCallTimeout } from '../call.ts';
import type { ControllerContext } from '../decisions.ts';

/**
 * The most users whose claimed groups may wait to be stored. The groups of a further user are dropped, and stored at that user's next
 * login.
 */
const MAX_WAITING = 10_000;
const RETRY_MS = 1_000;

export class ClaimRecorder {
  readonly #context: ControllerContext;
  readonly #waiting = new Map<string, Claim>();
  readonly #stopping = new AbortController();
  #running: Promise<void> | undefined;

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Queues the groups that a verified token claims for storage, if the token is newer than the user's known one and its groups differ. */
  readonly seen = (user: string, claim: Claim): void => {
    const { authorizer, metadata } = this.#context.broker;
    if (!authorizer.isEnforced || this.#stopping.signal.aborted) return;
    const known = this.#waiting.get(user) ?? metadata.image.security.claims.get(user);
    if (claim.issuedMs <= (known?.issuedMs ?? 0) || claimKey(known) === claimKey(claim) || this.#waiting.size >= MAX_WAITING) return;
    this.#waiting.set(user, claim);
    this.#running ??= this.#run();
  };

  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { signal } = this.#stopping;
    while (this.#waiting.size > 0 && !signal.aborted) {
      for (const [user, claim] of this.#waiting) {
        if (signal.aborted) break;
        if (!(await this.#write(user, claim))) await pause(this.#context.broker.environment, RETRY_MS, signal);
        else if (this.#waiting.get(user) === claim) this.#waiting.delete(user);
      }
    }
    this.#running = undefined;
  }

  /** Stores one claim through the controller. Resolves with false if it should be retried. */
  async #write(user: string, claim: Claim): Promise<boolean> {
    const { broker, controller } = this.#context;
    const operation = { type: 'changeSecurity', changes: [{ type: 'setClaim', user, claim }] } as const;
    try {
      await withCallTimeout(broker, { signal: this.#stopping.signal, timeoutMs: 0 }, 'storing a claim', async ({ signal }) => {
        const { index } = await controller.operate(operation, { validateOnly: false }, signal);
        await broker.metadata.reached(index, signal);
      });
    } catch (error) {
      if (this.#stopping.signal.aborted) return false;
      if (!(error instanceof FlotillaError)) throw error;
      if (error.retriable) return false;
      broker.log.warn('oauth.claim-not-stored', { user, reason: error.message });
    }
    return true;
  }
}
