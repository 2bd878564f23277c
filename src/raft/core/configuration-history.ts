import { must } from '../../base/assert.ts';
import type { ReplicaId } from '../../base/ids.ts';
import { decodeConfiguration } from '../../entry/configuration.ts';
import { type Entry, EntryKind } from '../../entry/entry.ts';
import type { Configuration } from '../../entry/types.ts';
import { isVoter } from './membership.ts';

/** A configuration, and the log index from which it is in force. */
export interface EffectiveConfiguration {
  /** The index of the configuration's entry, or 0 for the group's initial configuration. */
  readonly index: number;
  readonly configuration: Configuration;
}

/**
 * The configurations in a log. The last one appended is in force, committed or not, and truncating it restores the previous one (thesis
 * 4.1). The configuration in force is therefore derived from the log alone (hazard B13).
 */
export class ConfigurationHistory {
  readonly #effective: EffectiveConfiguration[];

  constructor(first: EffectiveConfiguration) {
    this.#effective = [first];
  }

  get current(): EffectiveConfiguration {
    return must(this.#effective.at(-1), 'there is a configuration');
  }

  /**
   * Reports whether the replica may campaign: it must be a voter in the last configuration known to be committed, or in any later one. Even
   * a replica that the newest, uncommitted configuration excludes may hold entries that the voters need. If it did not campaign, the group
   * might never elect a leader (thesis 4.2.2).
   */
  mayLead(id: ReplicaId): boolean {
    return this.#effective.some(({ configuration }) => isVoter(configuration, id));
  }

  append(entry: Entry): void {
    if (entry.kind !== EntryKind.config || entry.index <= this.current.index) return;
    this.#effective.push({ index: entry.index, configuration: decodeConfiguration(entry.payload) });
  }

  truncateTo(index: number): void {
    while (this.#effective.length > 1 && this.current.index > index) this.#effective.pop();
  }

  /** Drops the configurations before the last one committed at `index`. They are not needed, because a committed one is never truncated. */
  commitTo(index: number): void {
    while ((this.#effective[1]?.index ?? Number.POSITIVE_INFINITY) <= index) this.#effective.shift();
  }
}
