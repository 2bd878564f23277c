/** Warns a caller whose sink would have nothing to read. The answer depends on her rights and on the moment, so it is not stored. */
import type { Access } from '../../admin/compacted-log.ts';
import { type Caller, Rights } from '../../admin/rights.ts';
import { FlotillaError } from '../../base/errors.ts';
import { patternProblem } from '../api/pattern.ts';
import type { Problem, RawConfig } from '../api/settings.ts';
import { missingOf, missingWarning, NO_MATCH, topicsOf } from '../task/sink-topics.ts';

const MAX_CHECKED = 200;

/** What a placeholder stands for, and what cannot be asked now, is left to the sink's status. */
export async function topicWarnings(access: Access, config: RawConfig, caller: Caller, signal: AbortSignal): Promise<Problem[]> {
  const asker = { client: access.client, rights: new Rights(access, caller), stopping: signal };
  const pattern = config['topics.regex']?.trim() ?? '';
  const topics = (config['topics'] ?? '').split(',', MAX_CHECKED).map((each) => each.trim());
  try {
    const missing = await missingOf(asker, topics);
    if (missing.length > 0) return [{ key: 'topics', message: await missingWarning(asker, missing) }];
    if (pattern === '' || pattern.includes('${') || patternProblem(pattern) !== undefined) return [];
    return (await topicsOf(asker, { topics, 'topics.regex': pattern })).length > 0 ? [] : [{ key: 'topics.regex', message: NO_MATCH }];
  } catch (error) {
    if (error instanceof FlotillaError) return [];
    throw error;
  }
}
