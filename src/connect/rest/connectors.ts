/** The calls under `/connectors` and `/admin/grants`. */
import { quoted } from '../../base/format-value.ts';
import type { TargetState } from '../cluster/definition.ts';
import type { OffsetChange } from '../cluster/offset-changes.ts';
import type { ConnectorView, JobView } from '../cluster/view.ts';
import { changesIn, configIn, creationIn, offsetsIn, textAt } from './bodies.ts';
import { type Asked, flagOf, ok, type Reply, RestError, type Routes } from './route.ts';

export const connectorRoutes: Routes = {
  '/connectors': { GET: list, POST: create },
  '/connectors/*': {
    GET: async (asked) => ok(infoOf(await viewOf(asked), asked)),
    DELETE: ({ connectors, name, call }) => without(204, connectors.delete(name, call)),
  },
  '/connectors/*/config': {
    GET: async (asked) => ok((await viewOf(asked)).config),
    async PUT(asked) {
      const { view, isNew } = await asked.connectors.put(asked.name, configIn(asked.body()), asked.call);
      return configured(view, isNew, asked);
    },
    PATCH: async (asked) => configured(await asked.connectors.patch(asked.name, changesIn(asked.body()), asked.call), false, asked),
  },
  '/connectors/*/owner': { PUT: setOwner },
  '/connectors/*/status': { GET: async (asked) => ok(statusOf(await viewOf(asked), asked)) },
  '/connectors/*/pause': { PUT: (asked) => setState(asked, 'PAUSED') },
  '/connectors/*/resume': { PUT: (asked) => setState(asked, 'RUNNING') },
  '/connectors/*/stop': { PUT: (asked) => setState(asked, 'STOPPED') },
  '/connectors/*/restart': { POST: restart },
  '/connectors/*/tasks': {
    async GET(asked) {
      const { name, config, tasks } = await viewOf(asked);
      return ok(tasks.map(({ id, share }) => ({ id: { connector: name, task: id }, config: { ...config, ...share } })));
    },
  },
  '/connectors/*/tasks/*/status': {
    async GET(asked) {
      const id = taskOf(asked);
      const task = (await viewOf(asked)).tasks[id];
      if (task === undefined) throw new RestError(404, `No status found for task ${asked.name}-${id}`);
      return ok({ id, ...jobOf(task, asked) });
    },
  },
  '/connectors/*/tasks/*/restart': { POST: (asked) => without(204, asked.connectors.restartTask(asked.name, taskOf(asked), asked.call)) },
  '/connectors/*/topics': { GET: async ({ connectors, name, call }) => ok({ [name]: { topics: await connectors.topics(name, call) } }) },
  '/connectors/*/topics/reset': { PUT: ({ connectors, name, call }) => without(202, connectors.resetTopics(name, call)) },
  '/connectors/*/offsets': {
    GET: async ({ connectors, name, call }) => ok({ offsets: await connectors.offsets(name, call) }),
    PATCH: (asked) => alterOffsets(asked, offsetsIn(asked.body())),
    DELETE: (asked) => alterOffsets(asked, undefined),
  },
  '/admin/grants': { GET: async ({ connectors, call }) => ok(await connectors.grants(call)) },
  '/admin/grants/kept': { DELETE: ({ connectors, call }) => without(204, connectors.dropKeptGrants(call)) },
};

async function list(asked: Asked): Promise<Reply> {
  const views = await asked.connectors.list(asked.call);
  const expand = asked.query.get('expand');
  if (expand === undefined) return ok(views.map(({ name }) => name));
  const expanded = (view: ConnectorView) => ({
    ...(expand.includes('status') && { status: statusOf(view, asked) }),
    ...(expand.includes('info') && { info: infoOf(view, asked) }),
  });
  return ok(Object.fromEntries(views.map((view) => [view.name, expanded(view)])));
}

async function create(asked: Asked): Promise<Reply> {
  const { name, config, state } = creationIn(asked.body());
  return configured(await asked.connectors.create(name, config, state, asked.call), true, asked);
}

async function setOwner(asked: Asked): Promise<Reply> {
  const owner = textAt(asked.body().get('owner'), 'owner')?.trim();
  if (!owner) throw new RestError(400, 'The body needs the form {"owner": "bob"}.');
  return configured(await asked.connectors.setOwner(asked.name, owner, asked.call), false, asked);
}

async function configured(stored: ConnectorView, isNew: boolean, asked: Asked): Promise<Reply> {
  const view = await asked.connectors.withTopicWarnings(stored, asked.call);
  const location = isNew ? `/connectors/${encodeURIComponent(view.name)}` : undefined;
  return { status: isNew ? 201 : 200, body: infoOf(view, asked), location, warnings: view.warnings };
}

function setState({ connectors, name, call }: Asked, state: TargetState): Promise<Reply> {
  return without(state === 'STOPPED' ? 204 : 202, connectors.setState(name, state, call));
}

async function restart(asked: Asked): Promise<Reply> {
  const [includeTasks, onlyFailed] = [flagOf(asked.query, 'includeTasks'), flagOf(asked.query, 'onlyFailed')];
  const view = await asked.connectors.restart(asked.name, { includeTasks, onlyFailed }, asked.call);
  return includeTasks || onlyFailed ? { status: 202, body: statusOf(view, asked) } : { status: 204 };
}

async function alterOffsets({ connectors, name, call }: Asked, changes: readonly OffsetChange[] | undefined): Promise<Reply> {
  await connectors.alterOffsets(name, changes, call);
  return ok({ message: `The offsets for this connector have been ${changes === undefined ? 'reset' : 'altered'} successfully` });
}

async function without(status: number, work: Promise<void>): Promise<Reply> {
  await work;
  return { status };
}

function viewOf({ connectors, name, call }: Asked): Promise<ConnectorView> {
  return connectors.get(name, call);
}

function taskOf({ task }: Asked): number {
  if (/^\d{1,9}$/.test(task)) return Number(task);
  throw new RestError(404, `There is no task ${quoted(task)}. Tasks have numbers, from 0.`);
}

function infoOf({ name, config, tasks, type, owner, warnings }: ConnectorView, { hasDetails }: Asked) {
  return { name, config, tasks: tasks.map(({ id }) => ({ connector: name, task: id })), type, ...(hasDetails && { owner, warnings }) };
}

function statusOf({ name, connector, tasks, type }: ConnectorView, asked: Asked) {
  return { name, connector: jobOf(connector, asked), tasks: tasks.map((task) => ({ id: task.id, ...jobOf(task, asked) })), type };
}

/** An outage or a warning is also the trace, because that is the only text that Kafka's tools show. */
function jobOf(job: JobView, { hasDetails }: Asked) {
  const { state, worker, waiting, warnings, records, skipped, lag } = job;
  const trace = job.trace ?? (waiting && `Waiting: ${waiting}`) ?? warnings?.map((each) => `Warning: ${each}`).join('\n');
  const details = {
    waiting,
    warnings,
    records,
    skipped,
    lag,
    dead_letters: job.deadLetters,
    lag_ms: job.lagMs,
    records_per_second: job.recordsPerSecond,
  };
  return { state, trace, worker_id: worker, version: job.pluginVersion ?? null, ...(hasDetails && details) };
}
