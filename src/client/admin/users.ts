import { create } from '@bufbuild/protobuf';
import { FlotillaError } from '../../base/errors.ts';
import { AlterUsersRequestSchema, ListUsersRequestSchema, Security } from '../../gen/flotilla/v1/security_pb.ts';
import { MAX_ITERATIONS, MIN_ITERATIONS, type ScramMechanism, saltPassword, scramMechanisms } from '../../security/credential.ts';
import { type CallOptions, callAny, callReads } from '../cluster/calls.ts';
import type { Cluster } from '../cluster/cluster.ts';
import { passwordText, userName } from '../options/sasl.ts';
import { integer, invalidOption, listOf, looseOneOf, nonEmptyText, type OptionReader, type OptionReaders } from '../options/values.ts';
import { ChangeQueue } from './changes.ts';
import { ignoreCode } from './final-error.ts';
import { readCall } from './input.ts';
import { changeEverywhere } from './security-changes.ts';

/** A user who logs in with a password. */
export interface UserInfo {
  readonly name: string;
  readonly mechanisms: readonly { readonly mechanism: ScramMechanism; readonly iterations: number }[];
}

export interface SetUserOptions extends CallOptions {
  /** The mechanisms that the password is stored for. Default: SCRAM-SHA-256 and SCRAM-SHA-512. */
  readonly mechanisms?: readonly ScramMechanism[] | undefined;
  /** Rounds of PBKDF2, from 4,096 (the default) to 16,384. */
  readonly iterations?: number | undefined;
}

const mechanisms: OptionReader<readonly ScramMechanism[]> = (value, name) => {
  const all = listOf(looseOneOf(scramMechanisms), 'mechanisms')(value, name);
  if (all.length === 0) throw invalidOption(name, 'a list of at least one mechanism', value);
  return [...new Set(all)];
};

const setReads: OptionReaders<SetUserOptions> = { ...callReads, mechanisms, iterations: integer(MIN_ITERATIONS, MAX_ITERATIONS) };

/**
 * Manages users with passwords. Each call takes `signal` and `timeoutMs`, and throws CLUSTER_AUTHORIZATION_FAILED if the caller lacks
 * permission.
 */
export class UserAdmin {
  readonly #cluster: Cluster;
  readonly #changes: ChangeQueue;

  /** @internal use `client.admin.users` */
  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#changes = new ChangeQueue(cluster);
  }

  /** Lists the users in the cluster's metadata, sorted by name. Users in a broker's configuration file are not included. */
  async list(options?: CallOptions): Promise<UserInfo[]> {
    const call = readCall(this.#cluster.observer, 'users.list', options, callReads);
    const request = () => create(ListUsersRequestSchema);
    const { users } = await callAny(this.#cluster, Security.method.listUsers, request, ({ error }) => error, call);
    return users.map((user) => ({
      name: user.name,
      mechanisms: user.mechanisms.map(({ mechanism, iterations }) => ({ mechanism: mechanism as ScramMechanism, iterations })),
    }));
  }

  /** Adds a user, or replaces its password. The client salts the password and never sends it. @throws UNACCEPTABLE_CREDENTIAL */
  async set(name: string, password: string, options?: SetUserOptions): Promise<void> {
    const { observer, cryptography } = this.#cluster;
    userName(name, 'name');
    passwordText(password, 'password');
    const { mechanisms = scramMechanisms, iterations, ...call } = readCall<SetUserOptions>(observer, 'users.set', options, setReads);
    if (cryptography === undefined) throw new FlotillaError('INVALID_REQUEST', 'This platform cannot salt passwords. Use connect().');
    await this.#changes.make(`user ${name}`, call, async (left) => {
      const passwords = await Promise.all(mechanisms.map((mechanism) => saltPassword(cryptography, mechanism, password, iterations)));
      const request = (timeoutMs: number) => create(AlterUsersRequestSchema, { changes: [{ name, passwords }], timeoutMs });
      await changeEverywhere(this.#cluster, Security.method.alterUsers, request, ({ error }) => error, left);
    });
  }

  /** Removes a user and its delegation tokens, and closes its connections. Its ACLs and quotas remain. @throws RESOURCE_NOT_FOUND */
  async remove(name: string, options?: CallOptions): Promise<void> {
    nonEmptyText(name, 'name');
    await this.#changes.make(`user ${name}`, readCall(this.#cluster.observer, 'users.remove', options, callReads), (left) =>
      changeEverywhere(
        this.#cluster,
        Security.method.alterUsers,
        (timeoutMs) => create(AlterUsersRequestSchema, { changes: [{ name }], timeoutMs }),
        ({ error }, maybeApplied) => (maybeApplied ? ignoreCode('RESOURCE_NOT_FOUND', error) : error),
        left,
      ),
    );
  }
}
