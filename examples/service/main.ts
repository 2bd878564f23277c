/**
 * A complete service with Fastify. It accepts orders over HTTP, bills them in a consumer group, and sends emails from a queue.
 *
 *   node examples/service/main.ts
 *
 * FLOTILLA_BOOTSTRAP sets the brokers, HOST and PORT the address, and REPORT_CRON the schedule. docs/sdk/fastify.md is its guide.
 */
// biome-ignore assist/source/organizeImports: Tracing must load first.
import { tracing } from './tracing.ts';
import * as openTelemetry from '@opentelemetry/api';
import Fastify from 'fastify';
import { connect } from 'flotilla/client';
import { runBilling, runMailer } from './handlers.ts';
import { addRoutes } from './routes.ts';
import { setUp } from './topics.ts';

const { FLOTILLA_BOOTSTRAP = '127.0.0.1:7101', HOST = '127.0.0.1', PORT = '3000', REPORT_CRON = '0 6 * * *' } = process.env;

const app = Fastify({
  // Adds the trace's id to each line that a request or a handler logs.
  logger: { mixin: () => ({ traceId: openTelemetry.trace.getActiveSpan()?.spanContext().traceId }) },
});
const client = await connect({ bootstrap: FLOTILLA_BOOTSTRAP, clientId: 'shop', logger: app.log, openTelemetry });
await setUp(client, REPORT_CRON);
addRoutes(app, client);

// A connection that is kept alive after its last response would hold up `app.close()`.
app.addHook('onSend', async (_request, reply) => {
  if (!app.server.listening) reply.header('connection', 'close');
});

const signalled = new Promise((resolve) => process.on('SIGTERM', resolve).on('SIGINT', resolve));
await app.listen({ host: HOST, port: Number(PORT) });

try {
  // A run rejects only if it cannot continue. The process then exits, so that its supervisor notices.
  await Promise.race([signalled, runBilling(client, app.log), runMailer(client, app.log)]);
} catch (err) {
  app.log.fatal({ err }, 'a handler has stopped');
  process.exitCode = 1;
}

app.log.info('shutting down');
// 1. Refuse new requests and answer those in flight, which still need the client.
await app.close();
// 2. Let running handlers finish, commit their work, and leave the groups. Close your database after this.
await client.close();
// 3. Export the last spans.
await tracing.shutdown().catch((err: unknown) => app.log.warn({ err }, 'spans not exported'));
