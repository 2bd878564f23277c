/** The worker threads of schema-thread.ts. */
import { loadFormat } from '../../schema/formats.ts';
import { handleSchemaRequest, type SchemaRequest } from '../../schema/worker-requests.ts';
import { keptSchema, serve } from './schema-serving.ts';

serve(async (request: SchemaRequest) => {
  const format = await loadFormat(request.schema.type);
  return handleSchemaRequest(request, (schema) => keptSchema(format, schema));
});
