/**
 * Learns which plugins each module exports, by loading it in a thread that is then thrown away. So a module that crashes or spins as it
 * loads harms no connector, and a connector's thread loads only its own module.
 */
import { sentenceOf } from '../../base/errors.ts';
import { PluginThread, type ThreadOptions } from '../threads/plugin-thread.ts';
import { type FoundModule, findModules, type ScannedModule } from './modules.ts';

/** A module that failed is tried again after this long, because the cause may have been in another file. */
const RETRY_MS = 10_000;

export class PluginScanner {
  readonly #options: ThreadOptions;
  /** By stamp. */
  #known = new Map<string, { readonly module: ScannedModule; readonly scannedMs: number }>();
  #scanning: Promise<ScannedModule[]> | undefined;

  constructor(options: ThreadOptions) {
    this.#options = options;
  }

  /** The modules that are in `plugin.path` now. It loads only those that are new or changed. */
  modules(): Promise<ScannedModule[]> {
    this.#scanning ??= this.#refresh().finally(() => {
      this.#scanning = undefined;
    });
    return this.#scanning;
  }

  /** Loads each module in turn. One that fails gets a `problem`, and those after it get a new thread. */
  async scan(modules: readonly FoundModule[]): Promise<ScannedModule[]> {
    const scanned: ScannedModule[] = [];
    let thread: PluginThread | undefined;
    for (const module of modules) {
      try {
        if (module.problem !== undefined) throw new Error(module.problem);
        if (thread?.hasEnded !== false) thread = new PluginThread('scanner', this.#options);
        scanned.push({ ...module, plugins: await thread.channel.call('scan', module) });
      } catch (error) {
        scanned.push({ ...module, plugins: [], problem: sentenceOf(error) });
      }
    }
    thread?.end();
    return scanned;
  }

  async #refresh(): Promise<ScannedModule[]> {
    const found = findModules(this.#options.settings.places);
    const isDue = ({ stamp }: FoundModule) => {
      const known = this.#known.get(stamp);
      return known === undefined || (known.module.problem !== undefined && performance.now() - known.scannedMs > RETRY_MS);
    };
    for (const module of await this.scan(found.filter(isDue))) {
      if (module.problem !== undefined && module.problem !== this.#known.get(module.stamp)?.module.problem)
        this.#options.log.warn('plugin.not-loaded', { module: module.name, reason: module.problem });
      this.#known.set(module.stamp, { module, scannedMs: performance.now() });
    }
    this.#known = new Map([...this.#known].filter(([stamp]) => found.some((module) => module.stamp === stamp)));
    return found.flatMap(({ stamp }) => this.#known.get(stamp)?.module ?? []);
  }
}
