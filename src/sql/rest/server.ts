/** The calls about the workers themselves. */
import { FlotillaError } from '../../base/errors.ts';
import { RELEASE } from '../../base/release.ts';
import type { ServerInfo } from '../../contracts/sql-http.ts';
import { withSetting } from '../statements/settings.ts';
import { isFlag } from './bodies.ts';
import { type Asked, callInTime, inTime, jsonAnswer, type RestAnswer } from './call.ts';

/** Clients choose their calls by the version, so it is that of the ksqlDB whose API this is. */
const VERSION = `0.29.0+flotilla-${RELEASE}`;
const HEALTH_MS = 5_000;

export async function info(asked: Asked): Promise<RestAnswer> {
  const { clusterId } = await inTime(asked, (signal) => asked.parts.client.admin.metadata({ signal }));
  const body: ServerInfo = {
    KsqlServerInfo: { version: VERSION, kafkaClusterId: clusterId ?? '', ksqlServiceId: 'default_', serverStatus: 'RUNNING' },
  };
  return jsonAnswer(asked.request, JSON.stringify(body));
}

export async function health(asked: Asked): Promise<RestAnswer> {
  const { client, engine } = asked.parts;
  const check = async (work: Promise<unknown>) => ({
    isHealthy: await work.then(
      () => true,
      (error: unknown) => (error instanceof FlotillaError ? false : Promise.reject(error)),
    ),
  });
  const [metastore, kafka] = await Promise.all([
    check(inTime(asked, (signal) => engine.context({ caller: asked.request.caller, settings: {}, signal }), HEALTH_MS)),
    check(inTime(asked, (signal) => client.admin.metadata({ signal }), HEALTH_MS)),
  ]);
  const isHealthy = metastore.isHealthy && kafka.isHealthy;
  return jsonAnswer(asked.request, JSON.stringify({ isHealthy, details: { metastore, kafka } }), isHealthy ? 200 : 503);
}

/** A worker that is down is not listed. The lists of stores and partitions are empty. */
export async function clusterStatus(asked: Asked): Promise<RestAnswer> {
  const { engine, environment } = asked.parts;
  const [workers, statuses] = await callInTime(asked, (call) => Promise.all([engine.workers(call.signal), engine.statuses(call)]));
  const nowMs = Math.floor(environment.wallMs());
  const unlisted = { activeStores: [], activePartitions: [], standByStores: [], standByPartitions: [] };
  const hostOf = (id: string) => {
    const own = statuses.flatMap((status) =>
      status.workers.flatMap((each) => (each.id === id ? [[status.id, { ...unlisted, tasks: each.tasks }]] : [])),
    );
    const hostStoreLags = { stateStoreLags: {}, updateTimeMs: nowMs };
    return { hostAlive: true, lastStatusUpdateMs: nowMs, activeStandbyPerQuery: Object.fromEntries(own), hostStoreLags };
  };
  const ids = workers.map(({ id }) => id).sort();
  return jsonAnswer(asked.request, JSON.stringify({ clusterStatus: Object.fromEntries(ids.map((id) => [id, hostOf(id)])) }));
}

export async function isValidProperty({ request }: Asked, name: string): Promise<RestAnswer> {
  if (!isFlag(name)) withSetting({}, name, undefined);
  return jsonAnswer(request, 'true');
}
