/** Starts the application's handlers, watches their runs, and stops them. */
import type { OnApplicationBootstrap, OnModuleDestroy } from '@nestjs/common';
import type { ModulesContainer } from '@nestjs/core';
import { type Client, FlotillaError } from '../index.ts';
import type { StartedWorker } from './decorators.ts';
import { declarationsOf, type Handle, type HandlerDeclaration } from './decorators.ts';
import { nestLogger } from './logger.ts';
import type { FlotillaModuleOptions } from './options.ts';

interface Handler extends HandlerDeclaration {
  /** The class and method, such as `Billing.bill`. */
  readonly name: string;
  readonly handle: Handle;
}

export class HandlerRuns implements OnApplicationBootstrap, OnModuleDestroy {
  readonly #client: Client;
  readonly #modules: ModulesContainer;
  readonly #options: FlotillaModuleOptions;
  readonly #log = nestLogger();
  readonly #workers: StartedWorker['worker'][] = [];
  #isStopping = false;

  constructor(client: Client, modules: ModulesContainer, options: FlotillaModuleOptions) {
    this.#client = client;
    this.#modules = modules;
    this.#options = options;
  }

  async onApplicationBootstrap(): Promise<void> {
    try {
      for (const handler of findHandlers(this.#modules)) await this.#start(handler);
    } catch (error) {
      // Close the client here. Nest calls no shutdown hook after a failed start, and the connections would keep the process alive.
      await this.#closeClient();
      throw error;
    }
  }

  /** Lets running handlers finish. The client stays open, for other providers and for the HTTP requests that are still in flight. */
  async onModuleDestroy(): Promise<void> {
    this.#isStopping = true;
    await Promise.all(this.#workers.map((worker) => worker.close({ deadlineMs: this.#options.closeDeadlineMs })));
  }

  async #start({ name, start, handle }: Handler): Promise<void> {
    try {
      const { worker, run } = start(this.#client, handle);
      this.#workers.push(worker);
      // Throw if the run has already rejected, as it has with an invalid option. Otherwise continue without waiting for it.
      await Promise.race([run, undefined]);
      void run.catch((error: unknown) => this.#failed(name, error));
    } catch (cause) {
      if (!(cause instanceof FlotillaError)) throw cause;
      throw new FlotillaError(cause.code, `${name} cannot start: ${cause.message}`, { cause });
    }
  }

  /** Handles a run that ended with an error. Nobody awaits this method, so an error that it throws ends the process. */
  async #failed(handler: string, error: unknown): Promise<void> {
    // Ignore CLOSED during a shutdown. A run rejects with it if it is closed before it has begun.
    if (this.#isStopping && error instanceof FlotillaError && error.code === 'CLOSED') return;
    this.#log.error('handler.ended', { handler, error });
    // During a shutdown, only log the error, because an exit would cut the shutdown short. The next process gets the unacknowledged record.
    if (this.#isStopping) return;
    if (this.#options.onRunFailure !== undefined) {
      await this.#options.onRunFailure(error, handler);
      return;
    }
    await this.#closeClient();
    throw error;
  }

  async #closeClient(): Promise<void> {
    this.#isStopping = true;
    // Ignore an error from `close`, which must not hide the original one. The client has logged any undelivered records.
    await this.#client.close({ deadlineMs: this.#options.closeDeadlineMs }).catch(() => {});
  }
}

/**
 * Finds the handlers of an application, and refuses those that cannot work.
 * @throws FlotillaError INVALID_REQUEST
 */
function findHandlers(modules: ModulesContainer): Handler[] {
  const wrappers = [...modules.values()].flatMap((module) => [...module.providers.values(), ...module.controllers.values()]);
  const handlers: Handler[] = [];
  // Visit each instance once, even if it is provided under several tokens.
  const seen = new Set<unknown>();
  for (const wrapper of wrappers) {
    const instance = wrapper.instance ?? wrapper.metatype?.prototype;
    if (seen.has(instance)) continue;
    seen.add(instance);
    for (const [method, declared] of declarationsOf(instance)) {
      const name = `${instance.constructor.name}.${String(method)}`;
      if (wrapper.isTransient || !wrapper.isDependencyTreeStatic()) {
        const scope = wrapper.isTransient ? 'transient' : 'request-scoped, or depends on a request-scoped provider';
        const advice = 'Give it the default scope, and get scoped providers from ModuleRef.resolve.';
        throw new FlotillaError('INVALID_REQUEST', `${name} cannot be a handler, because its class is ${scope}. ${advice}`);
      }
      const handle: Handle = (record, context) => instance[method](record, context);
      handlers.push(...declared.map((declaration) => ({ ...declaration, name, handle })));
    }
  }
  for (const [index, handler] of handlers.entries()) for (const earlier of handlers.slice(0, index)) checkGroups(earlier, handler);
  return handlers;
}

function checkGroups(first: Handler, second: Handler): void {
  if (first.group !== second.group) return;
  const both = `${first.name} and ${second.name} both use the group '${first.group}'`;
  if (first.kind !== second.kind)
    throw new FlotillaError('INVALID_REQUEST', `${both}, but a consumer group and a queue cannot have the same name. Rename one.`);
  const topic = first.topics.find((name) => second.topics.includes(name));
  if (topic === undefined) return;
  const advice = first.name === second.name ? 'List the class in only one module.' : 'Give each its own group.';
  throw new FlotillaError('INVALID_REQUEST', `${both} for the topic '${topic}', so each would get only some of the records. ${advice}`);
}
