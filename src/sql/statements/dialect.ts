/** Chooses whose rules a statement follows where ksqlDB and PostgreSQL disagree. */
import type { Source } from '../catalog/source.ts';
import type { DialectName } from '../types.ts';
import { DIALECT, type Settings } from './settings.ts';

/** `sources` are all that the statement reads. */
export function dialectNameOf(settings: Settings, sources: readonly Source[]): DialectName {
  const chosen = settings[DIALECT];
  if (chosen === 'ksqldb' || chosen === 'postgresql') return chosen;
  return sources.some(({ statement, dialect }) => statement === '' || dialect === 'postgresql') ? 'postgresql' : 'ksqldb';
}
