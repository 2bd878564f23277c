/** What SQL needs of the worker's Connect, which it may not import. */
import type { Call } from '../cluster/engine.ts';

type Config = Readonly<Record<string, string>>;

export interface Job {
  readonly state: string;
  readonly worker: string;
  readonly trace?: string | undefined;
}

export interface Connector {
  readonly name: string;
  readonly type: string;
  /** Its secrets are hidden. */
  readonly config: Config;
  readonly warnings: readonly { readonly key: string; readonly message: string }[];
  readonly connector: Job;
  readonly tasks: readonly (Job & { readonly id: number })[];
}

/** A missing connector is RESOURCE_NOT_FOUND, and one that exists already is DUPLICATE_RESOURCE. */
export interface Connectors {
  list(call: Call): Promise<readonly Connector[]>;
  get(name: string, call: Call): Promise<Connector>;
  create(name: string, config: Config, call: Call): Promise<Connector>;
  delete(name: string, call: Call): Promise<void>;
  topics(name: string, call: Call): Promise<readonly string[]>;
  plugins(call: Call): Promise<readonly { readonly class: string; readonly type: string; readonly version?: string | undefined }[]>;
}
