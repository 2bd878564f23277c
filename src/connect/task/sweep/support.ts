/** The worker's part of a source's resyncs (`SourceContext.resyncs`). */
import { abortError, throwIfAborted } from '../../../base/abort.ts';
import { withAnySignal } from '../../../base/linked-signals.ts';
import { pause } from '../../../base/pause.ts';
import type { ResyncSupport, SweepRequest } from '../../api/resync.ts';
import type { Attempt } from '../attempt.ts';
import { type Pipeline, withRecordDefaults } from '../pipeline.ts';
import type { TableTopics } from '../tables/table-topics.ts';
import type { Routes } from './routes.ts';
import { Sweep, type SweepWriter } from './sweep.ts';
import { fetchTopicEnd, TopicReader } from './topic-reader.ts';

export interface SupportParts {
  readonly routes: Routes;
  readonly tables: TableTopics;
  readonly writer: SweepWriter;
  /** Returns the pipeline for made-up records. */
  openPipeline(): Promise<Pipeline>;
}

export function createResyncSupport(attempt: Attempt, { routes, tables, writer, openPipeline }: SupportParts): ResyncSupport {
  const { rights, supervisor, progress, redact } = attempt;
  const probe: ResyncSupport['probe'] = async (record) => (await openPipeline()).probe(withRecordDefaults(record));
  const requireRights = (topic: string) =>
    rights.requireAll(
      (['read', 'write'] as const).map((operation) => ({ operation, resourceType: 'topic', name: topic })),
      attempt.signal,
    );
  return {
    makesEvents: attempt.resolved.steps.some(({ plugin }) => plugin.makesEvents === true),
    probe,
    async mark(sourceTopic) {
      const { topic } = (await probe({ topic: sourceTopic, value: null })).record;
      routes.requireRouted([sourceTopic], topic);
      routes.forgetSkipped();
      await requireRights(topic);
      return { topic, mark: (await fetchTopicEnd(attempt, topic)) ?? { topicId: '', offsets: [] } };
    },
    async expectTables(sourceTopics) {
      for (const sourceTopic of sourceTopics) await tables.routes.expect(sourceTopic);
    },
    review: (sourceTopics) => tables.review(sourceTopics),
    otherSources: (topic) => supervisor.otherSources(topic),
    async sweep(request) {
      const { sourceTopics, topic } = request;
      routes.requireRouted(sourceTopics, topic);
      routes.requireComplete([...sourceTopics, topic]);
      await requireRights(topic);
      return withAnySignal([attempt.signal, request.signal], async (signal) => {
        throwIfAborted(signal);
        const pipeline = await openPipeline();
        return sweepTopic({ ...attempt, signal }, { ...request, signal }, pipeline, writer);
      });
    },
    report(resync) {
      progress.resync = resync && { ...resync, table: redact(resync.table) };
    },
  };
}

async function sweepTopic(attempt: Attempt, request: SweepRequest, pipeline: Pipeline, writer: SweepWriter) {
  const { environment, system, signal } = attempt;
  const { topic, mark } = request;
  const end = await fetchTopicEnd(attempt, topic);
  if (end === undefined) return mark.topicId === '' ? 'missing' : 'outdated';
  const isSameTopic = mark.topicId === '' || mark.topicId === end.topicId;
  if (!isSameTopic || mark.offsets.some((offset, partition) => offset > (end.offsets[partition] ?? 0))) return 'outdated';
  using sweep = new Sweep({
    request,
    storage: { scratchFile: () => system.scratchFile(), sleep: (ms) => pause(environment, ms, signal, abortError) },
    reader: new TopicReader(attempt, topic, end.topicId),
    writer,
    keyConverter: pipeline.converterOf('key'),
    valueConverter: pipeline.converterOf('value'),
  });
  return { ...(await sweep.run()), topicId: end.topicId };
}
