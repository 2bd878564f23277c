/** The calls on single jobs, at their partition's leader. */
import { FlotillaError } from '../../../base/errors.ts';
import type { Action } from '../../../broker/access/authorization/actions.ts';
import { type Call, withCallTimeout } from '../../../broker/operations/call.ts';
import { checkNamedGroup } from '../../../broker/operations/groups/group-input.ts';
import { isValidJobId, MAX_JOB_ID_BYTES } from '../../../record/job-id.ts';
import { MAX_SCHEDULED_MS } from '../../../record/schedule.ts';
import type { QueueContext } from '../context.ts';
import { type ChangedJob, cancelJob, type DescribedJob, describeJob, rescheduleJob } from '../ids/jobs.ts';
import { type JobList, type JobQuery, type ListedState, listJobs } from '../job-lists.ts';
import type { CommandContext } from './commands.ts';

const MAX_LISTED = 1_000;

interface NamedPartition {
  readonly topic: string;
  readonly partition: number;
}

/** Identifies a job: its topic, its partition and its id. */
export interface JobName extends NamedPartition {
  readonly jobId: Uint8Array;
}

/**
 * Describes, lists, cancels and reschedules jobs, after checking the caller's permissions. Every method can fail with
 * TOPIC_AUTHORIZATION_FAILED, INVALID_REQUEST, UNKNOWN_TOPIC_OR_PARTITION, NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE, REQUEST_TIMED_OUT
 * or ABORTED.
 */
export class JobOperations {
  readonly #context: CommandContext;

  constructor(context: CommandContext) {
    this.#context = context;
  }

  async describe(name: JobName, call: Call): Promise<DescribedJob | undefined> {
    this.#admit('fetch', name, call);
    const { authorizer } = this.#context.broker;
    const job = await this.#atLeader('looks', name, call, (context, signal) => describeJob(context, name.jobId, signal));
    return job && { ...job, groups: job.groups.filter(({ groupId }) => authorizer.allows(call.caller, 'fetch-offsets', groupId)) };
  }

  async cancel(name: JobName, call: Call): Promise<ChangedJob> {
    this.#admit('change-job', name, call);
    return this.#atLeader('changes', name, call, (context, signal) => cancelJob(context, name.jobId, signal));
  }

  /** @throws INVALID_RECORD, besides the errors of every method. */
  async reschedule(name: JobName, dueMs: number, call: Call): Promise<ChangedJob> {
    this.#admit('change-job', name, call);
    if (!(dueMs >= 0 && dueMs <= MAX_SCHEDULED_MS)) throw invalid(`due_ms must be milliseconds since 1970, not ${dueMs}.`);
    return this.#atLeader('changes', name, call, (context, signal) => rescheduleJob(context, name.jobId, Math.ceil(dueMs), signal));
  }

  /** @throws GROUP_AUTHORIZATION_FAILED and INVALID_GROUP_ID, besides the errors of every method. */
  async list(state: ListedState, query: NamedPartition & JobQuery, call: Call): Promise<JobList> {
    const { broker } = this.#context;
    broker.authorizer.require(call.caller, 'fetch-offsets', query.groupId);
    broker.authorizer.require(call.caller, 'fetch', query.topic);
    checkNamedGroup(query.groupId);
    if (!Number.isSafeInteger(query.fromOffset)) throw invalid('An offset must be an integer.');
    const limit = Math.min(query.limit, MAX_LISTED);
    return this.#atLeader('looks', query, call, (context, signal) => listJobs(context, state, { ...query, limit }, signal));
  }

  #admit(action: Action, { topic, jobId }: JobName, { caller }: Call): void {
    const { broker } = this.#context;
    broker.authorizer.require(caller, action, topic);
    if (!isValidJobId(jobId)) throw invalid(`job_id must have 1 to ${MAX_JOB_ID_BYTES} bytes.`);
  }

  #atLeader<T>(
    use: 'looks' | 'changes',
    { topic, partition }: NamedPartition,
    call: Call,
    work: (context: QueueContext, signal: AbortSignal) => Promise<T>,
  ): Promise<T> {
    const { broker, host } = this.#context;
    const led = broker.partitions.find(broker.partitions.topicIdOf(topic), partition);
    const context = use === 'looks' ? host.viewOf(led) : host.of(led).context;
    return withCallTimeout(broker, call, `a call on the jobs of ${topic}-${partition}`, ({ signal }) => work(context, signal));
  }
}

function invalid(message: string): FlotillaError {
  return new FlotillaError('INVALID_REQUEST', message);
}
