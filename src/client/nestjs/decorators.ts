/** The decorators that declare handlers, and the record of what they have declared. */
import {
  type Client,
  FlotillaError,
  type HandlerContext,
  type QueueOptions,
  type QueueRecordOf,
  type QueueRunOptions,
  type RecordOf,
  type RunOptions,
  type SubscribedTopic,
  type SubscribeOptions,
  type Topic,
} from '../index.ts';

/** The options of `client.subscribe` and of the subscription's `run`, in one object. */
export type TopicHandlerOptions = Omit<SubscribeOptions, 'signal'> & RunOptions;

/** The options of `client.queue` and of the queue's `run`, in one object. */
export type JobHandlerOptions = Omit<QueueOptions, 'signal'> & QueueRunOptions;

/** A method decorator. TypeScript refuses it on a method that does not accept the topic's records. */
export type HandlerDecorator<Received> = <Method extends (record: Received, context: HandlerContext) => unknown>(
  prototype: object,
  method: string | symbol,
  descriptor: TypedPropertyDescriptor<Method>,
) => void;

/** @internal A decorated handler method, bound to its instance. */
export type Handle = (record: unknown, context: HandlerContext) => unknown;

/** @internal A subscription or a queue, with its run. */
export interface StartedWorker {
  readonly worker: { close(options: { readonly deadlineMs: number | undefined }): Promise<void> };
  readonly run: Promise<void>;
}

/** @internal The handler that one `@TopicHandler` or `@JobHandler` decorator declares. */
export interface HandlerDeclaration {
  readonly kind: 'TopicHandler' | 'JobHandler';
  readonly group: string;
  /** The names of the topics. A pattern appears as its source text. */
  readonly topics: readonly string[];
  start(client: Client, handle: Handle): StartedWorker;
}

/** All declarations, by prototype and method name. Metadata on the function itself would be lost if another decorator wrapped it. */
const declarations = new WeakMap<object, Map<string | symbol, HandlerDeclaration[]>>();

/**
 * Makes a method of a provider or controller handle the records of topics, as a member of a consumer group. It behaves like
 * `client.subscribe(topics, options).run(method, options)`.
 *
 * ```ts
 * @TopicHandler(orders, { group: 'billing', deadLetter: 'orders.dead' })
 * async bill(order: RecordOf<typeof orders>) {}
 * ```
 * @throws FlotillaError INVALID_REQUEST if there is no `group`, or if it does not decorate an instance method
 */
export function TopicHandler<const Subscribed extends SubscribedTopic>(
  topics: Subscribed | readonly Subscribed[],
  options: TopicHandlerOptions,
): HandlerDecorator<RecordOf<Subscribed>> {
  return decorator('TopicHandler', topics, options, (client, handle) => {
    const { concurrency, order, retry, deadLetter, onFailure, ...subscribeOptions } = options;
    const runOptions = { concurrency, order, retry, deadLetter, onFailure } satisfies Record<keyof RunOptions, unknown>;
    const worker = client.subscribe(topics, subscribeOptions);
    return { worker, run: worker.run(handle, runOptions) };
  });
}

/**
 * Makes a method of a provider or controller handle jobs, as a worker of a queue. It behaves like
 * `client.queue(topics, options).run(method, options)`.
 *
 * ```ts
 * @JobHandler(emails, { group: 'mailers', concurrency: 32 })
 * async send(job: QueueRecordOf<typeof emails>) {}
 * ```
 * @throws FlotillaError INVALID_REQUEST if there is no `group`, or if it does not decorate an instance method
 */
export function JobHandler<const Queued extends string | Topic>(
  topics: Queued | readonly Queued[],
  options: JobHandlerOptions,
): HandlerDecorator<QueueRecordOf<Queued>> {
  return decorator('JobHandler', topics, options, (client, handle) => {
    const { concurrency, retry, ...queueOptions } = options;
    const runOptions = { concurrency, retry } satisfies Record<keyof QueueRunOptions, unknown>;
    const worker = client.queue(topics, queueOptions);
    return { worker, run: worker.run(handle, runOptions) };
  });
}

/** @internal Returns the declarations of an object's methods, including inherited ones. A subclass's decorators replace its parent's. */
export function declarationsOf(instance: unknown): Map<string | symbol, HandlerDeclaration[]> {
  const found = new Map<string | symbol, HandlerDeclaration[]>();
  for (let each = instance; typeof each === 'object' && each !== null; each = Object.getPrototypeOf(each)) {
    for (const [method, declared] of declarations.get(each as object) ?? []) found.getOrInsert(method, declared);
  }
  return found;
}

function decorator<Received>(
  kind: HandlerDeclaration['kind'],
  topics: SubscribedTopic | readonly SubscribedTopic[],
  options: { readonly group: string },
  start: HandlerDeclaration['start'],
): HandlerDecorator<Received> {
  return (prototype, method, descriptor) => {
    // Detect standard (TC39) decorators, which pass a context object instead of the method's name.
    if (typeof method === 'object') throw new FlotillaError('INVALID_REQUEST', `@${kind} needs experimentalDecorators in tsconfig.json.`);
    const owner = typeof prototype === 'function' ? prototype : prototype.constructor;
    const refusal = (problem: string) => new FlotillaError('INVALID_REQUEST', `@${kind} on ${owner.name}.${String(method)} ${problem}.`);
    if (typeof prototype === 'function' || typeof descriptor?.value !== 'function') throw refusal('must decorate an instance method');
    if (typeof options?.group !== 'string') throw refusal('needs a group, as in (topic, { group })');
    const topicList: SubscribedTopic[] = [topics].flat();
    if (topicList.some((topic) => !topic)) throw refusal('has no topic. If you import the topic, check for a circular import');

    const methods = declarations.getOrInsertComputed(prototype, () => new Map());
    const declaration = { kind, group: options.group, topics: topicList.map(nameOf), start };
    methods.getOrInsert(method, []).push(declaration);
  };
}

function nameOf(topic: SubscribedTopic): string {
  return typeof topic === 'object' && 'name' in topic ? topic.name : String(topic);
}
