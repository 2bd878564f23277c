/** Implements `System.kafka` with the client in kafka/client. A connector's thread loads this file on first use. */
import { createSecureContext } from 'node:tls';
import { onAbort, throwIfAborted } from '../../base/abort.ts';
import { FlotillaError } from '../../base/errors.ts';
import {
  ConnectorError,
  connectionError,
  type KafkaClient,
  type KafkaGroupOffsets,
  type KafkaItemError,
  type KafkaLogin,
  type KafkaOptions,
  LoginError,
  OutageError,
  type System,
} from '../../connect/index.ts';
import { SourceCluster } from '../../kafka/client/cluster.ts';
import { fetchCommitted } from '../../kafka/client/committed-fetcher.ts';
import { isSourceFailure, SourceError } from '../../kafka/client/errors.ts';
import { listGroupsAt, readGroupOffsets } from '../../kafka/client/groups.ts';
import { bearerLogin, type PrepareLogin, passwordLogin } from '../../kafka/client/mechanisms.ts';
import { dialSocket, dialTls } from '../../kafka/client/sockets.ts';
import { readEpochEnds, readMetadata, readOffsets, readTopicConfigs } from '../../kafka/client/topics.ts';
import { addressText, type Dial, deferDial } from '../../kafka/client/transport.ts';
import { nodeCryptography } from '../../platform/cryptography.ts';
import { nodeEnvironment } from '../../platform/environment.ts';

const TIMEOUT_MS = 30_000;
/** Matches login refusals that a new connection fixes: MSK limits the rate of logins, and a session cannot change its principal. */
const TEMPORARY_REFUSAL = /Too many connects|Cannot change principals/i;

/** Opens a client. `resolveHost` enforces the operator's limits, and every connection goes to an address that it has returned. */
export function openKafkaClient(resolveHost: System['address'], options: KafkaOptions): KafkaClient {
  const { clientId, login, keyPrefix, signal = new AbortController().signal, timers = nodeEnvironment } = options;
  throwIfAborted(signal);
  const cluster = new SourceCluster({
    bootstrap: options.bootstrap.map(({ name, port }) => ({ host: name, port })),
    clientId,
    environment: timers,
    requestTimeoutMs: TIMEOUT_MS,
    setupTimeoutMs: TIMEOUT_MS,
    dial: dialAllowedHosts(resolveHost, options.tls),
    prepareLogin: login && loginPreparer(login, keyPrefix),
    isFinal: (error) => !(toConnectorError(error, keyPrefix) instanceof OutageError),
  });
  const stopListening = onAbort(signal, () => cluster.close());
  const fail = (error: unknown): never => {
    throwIfAborted(signal);
    throw isSourceFailure(error) ? toConnectorError(error, keyPrefix) : error;
  };
  return {
    async metadata() {
      const { clusterId, topics } = await readMetadata(cluster, signal).catch(fail);
      return {
        clusterId,
        topics: Array.from(topics.values(), ({ name, topicId, partitions }) => ({ name, id: toUuid(topicId), partitions })),
      };
    },
    async topicConfigs(topics, which = 'own') {
      const results = await readTopicConfigs(cluster, topics, signal).catch(fail);
      return results.map((settings) => {
        if (settings instanceof FlotillaError) return toItemError(settings);
        return Object.fromEntries(settings.filter(({ isOwn }) => isOwn === (which === 'own')).map(({ key, value }) => [key, value]));
      });
    },
    fetch: (broker, positions) => fetchCommitted(cluster, broker, positions, signal).catch(fail),
    async offsets(broker, partitions, which) {
      const results = await readOffsets(cluster, broker, partitions, which, signal).catch(fail);
      return results.map((offset) => (offset instanceof FlotillaError ? toItemError(offset) : offset));
    },
    async epochEnds(broker, epochs) {
      const results = await readEpochEnds(cluster, broker, epochs, signal).catch(fail);
      return results.map((end) => (end instanceof FlotillaError ? toItemError(end) : end?.endOffset));
    },
    async *groupOffsets(isChosen) {
      for (const broker of cluster.brokers) {
        try {
          yield* await readGroupsAt(cluster, broker, isChosen, signal).catch(fail);
        } catch (error) {
          if (!(error instanceof OutageError)) throw error;
        }
      }
    },
    close() {
      stopListening();
      cluster.close();
    },
  };
}

/** Dials the address that was checked, and not the name, which may resolve differently the next time. TLS still checks the name. */
function dialAllowedHosts(resolveHost: System['address'], tls: KafkaOptions['tls']): Dial {
  return deferDial('cannot be reached.', async ({ host, port }) => {
    const allowed = { host: await resolveHost(host, port), port };
    const dial = tls === undefined ? dialSocket : dialTls(createSecureContext(tls), true, host);
    return (_, receiver) => dial(allowed, receiver);
  });
}

function loginPreparer(login: KafkaLogin, keyPrefix: string): PrepareLogin {
  return async ({ host, port }) => {
    if (login.mechanism !== 'OAUTHBEARER') {
      const user = { name: login.username, password: login.password, isToken: false };
      return passwordLogin(nodeCryptography, login.mechanism, user, `Check ${keyPrefix}sasl.jaas.config.`);
    }
    const token = await login.token({ name: host, port });
    const extensions = Object.entries(login.extensions).map(([name, value]) => `${name}=${value}`);
    return bearerLogin(
      token,
      extensions,
      `Check ${keyPrefix}sasl.jaas.config, and that the brokers accept the token's issuer, audience and scope.`,
    );
  };
}

async function readGroupsAt(
  cluster: SourceCluster,
  broker: number,
  isChosen: (group: string) => boolean,
  signal: AbortSignal,
): Promise<KafkaGroupOffsets[]> {
  const groups = (await listGroupsAt(cluster, broker, signal)).filter(({ groupId }) => isChosen(groupId));
  const results = await readGroupOffsets(cluster, groups, false, signal);
  return groups.flatMap(({ groupId: group }, at) => {
    const result = results[at];
    if (result === undefined || result instanceof FlotillaError) return [];
    return {
      group,
      offsets: result.flatMap(({ topic, partition, offset }) => (typeof offset === 'number' ? { topic, partition, offset } : [])),
    };
  });
}

/** Formats a topic id as a UUID. The Kafka connector stores ids in this form with its offsets, so the form must not change. */
function toUuid(hexDigits: string): string | undefined {
  return hexDigits === '' ? undefined : hexDigits.replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}

/** Converts LINK_SOURCE_FAILED, the client's error for a missing or invalid item, to an outage, because asking again may help. */
function toItemError(error: FlotillaError): KafkaItemError {
  return isSourceFailure(error) ? new OutageError(error.message) : error;
}

function toConnectorError(error: FlotillaError, keyPrefix: string): Error {
  if (!(error instanceof SourceError)) return new OutageError(error.message);
  const place = `Kafka at ${addressText(error.address)}`;
  if (error.cause !== undefined) return connectionError(place, error.cause instanceof AggregateError ? error.cause.errors[0] : error.cause);
  const text = `${place} ${error.problem}`;
  switch (error.reason) {
    case 'too-old':
      return new ConnectorError(`${place} is older than Kafka 2.1. Use MirrorMaker for it.`);
    case 'wrong-mechanism':
      return new ConnectorError(text, { key: `${keyPrefix}sasl.mechanism` });
    case 'no-sasl':
      return new ConnectorError(text, { key: `${keyPrefix}security.protocol` });
    case 'login-refused': {
      const temporary = TEMPORARY_REFUSAL.exec(text)?.[0];
      if (temporary !== undefined) return new OutageError(`${place} refuses the login for now: ${temporary}.`);
      return new LoginError(text, { key: `${keyPrefix}sasl.jaas.config` });
    }
    default:
      return new OutageError(text);
  }
}
