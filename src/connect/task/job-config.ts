/** A job's configuration. The values of its placeholders may change while the job runs. */
import type { RawConfig } from '../api/settings.ts';
import { type ConfigSources, invalidConfig, type Resolved, resolveConfig } from '../config/resolve.ts';
import { type Redact, redactor } from '../config/secrets.ts';

export interface JobConfig {
  readonly first: Resolved;
  readonly hasPlaceholders: boolean;
  /** Also hides secrets that were replaced, because they may still be valid. */
  readonly redact: Redact;
  /** Reads the placeholders again. Returns the same object as before unless a value has changed. */
  reread(): Promise<Resolved>;
}

/** The secrets of this many versions of the configuration stay hidden. */
const MAX_VERSIONS = 8;

/** @throws FlotillaError INVALID_CONFIG */
export async function readJobConfig(given: RawConfig, sources: ConfigSources): Promise<JobConfig> {
  const first = await resolveConfig(given, sources);
  if (first.resolved === undefined) throw invalidConfig(first.problems);
  let { resolved, provided, redact } = first;
  let versions = [first.secrets];
  const hasPlaceholders = provided.length > 0;
  return {
    first: resolved,
    hasPlaceholders,
    redact: (text) => redact(text),
    async reread() {
      if (!hasPlaceholders) return resolved;
      const next = await resolveConfig(given, sources);
      // A file that is being replaced may be missing or incomplete for a moment.
      if (next.resolved === undefined || next.provided.every((value, at) => value === provided[at])) return resolved;
      resolved = next.resolved;
      provided = next.provided;
      versions = [...versions, next.secrets].slice(-MAX_VERSIONS);
      redact = redactor(versions.flat());
      return resolved;
    },
  };
}
