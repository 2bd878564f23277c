/** Keeps the registry's highest ids in the cluster's metadata, so that none is given out again after `_schemas` loses records. */
import type { Environment, Logger } from '../../../base/environment.ts';
import { FlotillaError, messageOf } from '../../../base/errors.ts';
import type { TopicId } from '../../../base/ids.ts';
import { SCHEMAS_TOPIC } from '../../../base/internal-topics.ts';
import { withTimeout } from '../../../base/timeout.ts';
import type { Controller } from '../../../controller/types.ts';
import type { MetadataView } from '../../../metadata/image.ts';
import { hasSchemaId, lastSchemaId } from '../../../metadata/schema-ids.ts';
import type { SchemaId, SchemaIdStore, SchemaRegistry } from '../../../registry/types.ts';

/** How long a registration waits for the controller. */
const CONTROLLER_TIMEOUT_MS = 2_000;
/**
 * How long a deletion of `_schemas` waits to read the topic's highest schema ids, if the metadata has recorded ids of this topic already.
 */
const READ_TIMEOUT_MS = 5_000;

/** What is needed to keep the schema registry's highest ids in the cluster's metadata. */
export interface SchemaIdsOptions {
  readonly controller: Pick<Controller, 'operate'>;
  readonly metadata: MetadataView;
  readonly environment: Environment;
  readonly log: Logger;
  /** Opens a registry that reads the first partition of `_schemas`, even if the topic has more. */
  readonly openReader: () => Promise<Pick<SchemaRegistry, 'lastIds'>>;
  /** The registry that serves requests, or undefined if it has not been used yet. */
  readonly loaded: () => Pick<SchemaRegistry, 'ambiguousIds'> | undefined;
}

export class SchemaIds implements SchemaIdStore {
  readonly #options: SchemaIdsOptions;

  constructor(options: SchemaIdsOptions) {
    this.#options = options;
  }

  last(context: string): number {
    return lastSchemaId(this.#options.metadata.image.schemaIds, context);
  }

  /**
   * Saves a newly assigned schema id in the cluster's metadata. A retriable failure is only logged, because {@link keepAll} saves any
   * missing ids before the topic or its records are deleted.
   */
  async keep(topicId: string, id: SchemaId, signal: AbortSignal): Promise<void> {
    const { environment, log } = this.#options;
    try {
      await withTimeout(environment, CONTROLLER_TIMEOUT_MS, signal, 'saving a schema id', (limited) => this.#record(topicId, id, limited));
    } catch (error) {
      if (!(error instanceof FlotillaError && error.retriable)) throw error;
      log.info('schema-id.not-saved', { ...id, reason: messageOf(error) });
    }
  }

  /**
   * Records the highest ids that the topic holds, including copied ones and those from earlier releases.
   * @throws The errors of the registry's log and of the controller.
   */
  async keepAll(signal: AbortSignal): Promise<void> {
    const { metadata, environment, openReader } = this.#options;
    const { schemaIds, topicIds } = metadata.image;
    const reader = await openReader();
    const isRecorded = schemaIds !== undefined && schemaIds.registryTopicId === topicIds.get(SCHEMAS_TOPIC);
    // If the metadata already has this topic's ids, tolerate a failed read, so that a topic that has lost its replicas can still be
    // deleted.
    const found = isRecorded
      ? await withTimeout(environment, READ_TIMEOUT_MS, signal, `reading ${SCHEMAS_TOPIC}`, (limited) => reader.lastIds(limited)).catch(
          noIdsIfRetriable,
        )
      : await reader.lastIds(signal);
    for (const id of found.ids) await this.#record(found.topicId, id, signal);
  }

  /** Returns the schema ids that were given to more than one schema, as far as this broker has read `_schemas`. */
  ambiguous(): readonly SchemaId[] {
    return this.#options.loaded()?.ambiguousIds() ?? [];
  }

  async #record(topicId: string, { context, id }: SchemaId, signal: AbortSignal): Promise<void> {
    const { controller, metadata } = this.#options;
    const kept = { registryTopicId: topicId as TopicId, context, lastId: id };
    if (hasSchemaId(metadata.image.schemaIds, kept)) return;
    const { index } = await controller.operate({ type: 'keepSchemaId', ...kept }, { validateOnly: false }, signal);
    await metadata.reached(index, signal);
  }
}

function noIdsIfRetriable(error: unknown): Awaited<ReturnType<SchemaRegistry['lastIds']>> {
  if (error instanceof FlotillaError && error.retriable) return { topicId: '', ids: [] };
  throw error;
}
