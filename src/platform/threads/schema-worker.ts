/** The worker thread of schema-thread.ts. */
import { constants } from 'node:os';
import { parentPort } from 'node:worker_threads';
import { must } from '../../base/assert.ts';
import { FlotillaError, messageOf } from '../../base/errors.ts';
import { loadFormat } from '../../schema/formats.ts';
import type { ParsedSchema, SchemaFormat } from '../../schema/types.ts';
import { handleSchemaRequest, type NumberedSource, type SchemaRequest } from '../../schema/worker-requests.ts';
import { lowerThreadPriority } from './priority.ts';

/** A new schema and the version that it is compared with. */
const MAX_KEPT = 2;

const port = must(parentPort ?? undefined, 'this module must run in a worker thread');
/** The least recently used comes first. */
const kept = new Map<number, ParsedSchema>();

function parsed(format: SchemaFormat, { serial, source }: NumberedSource): ParsedSchema {
  const schema = kept.get(serial) ?? format.parse(source);
  kept.delete(serial);
  kept.set(serial, schema);
  for (const oldest of [...kept.keys()].slice(0, -MAX_KEPT)) kept.delete(oldest);
  return schema;
}

async function response(request: SchemaRequest): Promise<void> {
  try {
    const format = await loadFormat(request.schema.type);
    port.postMessage(handleSchemaRequest(request, (schema) => parsed(format, schema)));
  } catch (error) {
    port.postMessage({ error: { number: error instanceof FlotillaError ? error.number : undefined, message: messageOf(error) } });
  }
}

// Clients wait for this thread. At the lowest priority, their requests would time out on a busy machine.
lowerThreadPriority(constants.priority.PRIORITY_BELOW_NORMAL);

// Answers must keep the order of the questions, although a format may have to be loaded first.
let previous = Promise.resolve();
port.on('message', (request: SchemaRequest) => {
  previous = previous.then(() => response(request));
});
