/**
 * Gives each broker a network namespace with its own link to a bridge on which the proxy listens, so that packets can really be lost. Needs
 * Linux, root and `ip`. The next run removes whatever a killed run left behind.
 */
import { spawnSync } from 'node:child_process';
import { messageOf } from '../../src/base/errors.ts';
import { isAlive } from '../../src/platform/process/alive.ts';

const PREFIX = 'flotilla';
/** The name of the bridge. A broker's namespace and the outer end of its link have this name followed by the broker id. */
const OWN = `${PREFIX}${process.pid.toString(36)}`;

export class Namespaces implements Disposable {
  /** The bridge's address, where brokers and clients find the proxy. */
  readonly host: string;
  readonly #subnet = `10.${128 + ((process.pid >> 8) & 127)}.${process.pid & 255}`;

  /** A process can have only one instance at a time. See {@link missing} for errors. */
  constructor(ids: readonly number[]) {
    this.host = `${this.#subnet}.1`;
    removeAll((name) => !isAlive(Number.parseInt(name.slice(PREFIX.length), 36)));
    ip(
      [],
      `link add ${OWN} type bridge`,
      `addr add ${this.host}/24 dev ${OWN}`,
      `link set ${OWN} up`,
      ...ids.flatMap((id) => [
        `netns add ${nameOf(id)}`,
        `link add ${nameOf(id)} type veth peer name eth0 netns ${nameOf(id)}`,
        `link set ${nameOf(id)} master ${OWN} up`,
      ]),
    );
    for (const id of ids) ip(['-n', nameOf(id)], `addr add ${this.hostOf(id)}/24 dev eth0`, 'link set eth0 up', 'link set lo up');
  }

  /** Tries to create a namespace. Returns the reason if that fails, otherwise undefined. */
  static missing(): string | undefined {
    try {
      new Namespaces([1])[Symbol.dispose]();
      return undefined;
    } catch (error) {
      removeAll(isOwn);
      return messageOf(error);
    }
  }

  hostOf(id: number): string {
    return `${this.#subnet}.${id + 1}`;
  }

  /** A wrapper command that execs another command in the broker's namespace. */
  within(id: number): readonly string[] {
    return ['ip', 'netns', 'exec', nameOf(id)];
  }

  /** Drops all packets to and from the broker until the returned function is called. */
  unplug(id: number): () => void {
    ip([], `link set ${nameOf(id)} down`);
    return () => ip([], `link set ${nameOf(id)} up`);
  }

  [Symbol.dispose](): void {
    removeAll(isOwn);
  }
}

function nameOf(id: number): string {
  return `${OWN}-${id}`;
}

function isOwn(name: string): boolean {
  return name.split('-')[0] === OWN;
}

function ip(options: readonly string[], ...commands: readonly string[]): void {
  const { status, stderr, error } = spawnSync('ip', [...options, '-batch', '-'], { input: commands.join('\n'), encoding: 'utf8' });
  if (status !== 0) throw new Error(error?.message ?? `ip: ${stderr.trim()}`);
}

/** Removes the links first. Removing a namespace also removes its link, but asynchronously, and the name stays taken until then. */
function removeAll(isToGo: (name: string) => boolean): void {
  for (const [list, remove] of [
    [
      ['-o', 'link', 'show', 'type', 'veth'],
      ['link', 'delete'],
    ],
    [
      ['netns', 'list'],
      ['netns', 'delete'],
    ],
    [
      ['-o', 'link', 'show', 'type', 'bridge'],
      ['link', 'delete'],
    ],
  ] as const) {
    const names = (spawnSync('ip', list, { encoding: 'utf8' }).stdout ?? '').match(new RegExp(`\\b${PREFIX}\\w+(-\\d+)?\\b`, 'g')) ?? [];
    for (const name of names.filter(isToGo)) spawnSync('ip', [...remove, name]);
  }
}
