/** `flotilla.initial.users`: the first users of a cluster. They are added once, so a restart never brings back a user or a password. */
import { FlotillaError, messageOf } from '../../../base/errors.ts';
import { PeriodicTask } from '../../../base/periodic-task.ts';
import { checkSecurityRecord } from '../../../controller/security-policy.ts';
import type { MetadataImage } from '../../../metadata/image.ts';
import type { SecurityRecord } from '../../../metadata/security-records.ts';
import type { SecurityConfig } from '../../config/security.ts';
import { until } from '../../time/image-wait.ts';
import { withCallTimeout } from '../call.ts';
import type { ControllerContext } from '../decisions.ts';

const RETRY_MS = 1_000;

/** Reports whether the broker has initial users that the cluster has not added yet. */
export function awaitsInitialUsers({ initialUsers }: SecurityConfig, { security }: MetadataImage): boolean {
  return initialUsers.size > 0 && !security.hadUsers;
}

export class InitialUsers {
  readonly #context: ControllerContext;
  readonly #changes: readonly SecurityRecord[];
  readonly #task: PeriodicTask;
  #unsubscribe: (() => void) | undefined;

  /** Validates the configured users. @throws INVALID_CONFIG for a user that the controller would refuse. */
  constructor(context: ControllerContext) {
    const { config, environment } = context.broker;
    this.#context = context;
    this.#changes = [...config.security.initialUsers].flatMap(([user, credentials]) =>
      credentials.map((credential) => ({ type: 'setCredential', user, credential }) as const),
    );
    try {
      for (const change of this.#changes) checkSecurityRecord(change);
    } catch (error) {
      throw new FlotillaError('INVALID_CONFIG', `flotilla.initial.users is not valid. ${messageOf(error)}`);
    }
    this.#task = new PeriodicTask(
      environment,
      () => (this.#areDue() ? RETRY_MS : 0),
      () => this.#add(),
    );
  }

  /**
   * Adds the initial users if they are due, and resolves when clients can log in. Call this once the broker has joined and its metadata is
   * current.
   * @throws ABORTED.
   */
  async settle(signal: AbortSignal): Promise<void> {
    const { metadata } = this.#context.broker;
    if (this.#changes.length === 0 || metadata.image.security.hadUsers || signal.aborted) return;
    this.#task.runNow();
    this.#unsubscribe = metadata.subscribe(() => this.#task.reschedule());
    await this.present(signal);
  }

  /** Resolves when no initial users are due to be added. @throws ABORTED. */
  present(signal: AbortSignal): Promise<void> {
    return until(this.#context.broker.metadata, () => !this.#areDue(), signal);
  }

  stop(): Promise<void> {
    this.#unsubscribe?.();
    return this.#task.stop();
  }

  #areDue(): boolean {
    const { config, metadata } = this.#context.broker;
    return awaitsInitialUsers(config.security, metadata.image);
  }

  async #add(): Promise<void> {
    if (!this.#areDue()) return;
    const { broker, controller } = this.#context;
    const operation = { type: 'changeSecurity', changes: this.#changes, onlyAsFirstUsers: true } as const;
    try {
      await withCallTimeout(broker, { signal: this.#task.signal, timeoutMs: 0 }, 'adding the initial users', ({ signal }) =>
        controller.operate(operation, { validateOnly: false }, signal),
      );
    } catch (error) {
      if (!this.#task.signal.aborted) broker.log.warn('initial-users.failed', { error: messageOf(error) });
    }
  }
}
