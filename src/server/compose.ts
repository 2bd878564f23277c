/** Assembles the production broker, with the real clock, disk, state store and ports behind the broker's interfaces. */

import { hostname } from 'node:os';
import type { DescMethod } from '@bufbuild/protobuf';
import { BudgetPool } from '../base/budget-pool.ts';
import type { RemotePlatform } from '../base/object-store.ts';
import { intoLog } from '../broker/access/authorization/audit.ts';
import type { Broker } from '../broker/broker.ts';
import { listenersForBrokers } from '../broker/config/broker-listeners.ts';
import type { BrokerConfig } from '../broker/config/config.ts';
import { exposedListeners, exposureWarning } from '../broker/config/protection.ts';
import { isBetweenBrokers } from '../broker/rpc/dispatcher.ts';
import { startBroker } from '../features/broker.ts';
import type { ServedOperations } from '../features/operations.ts';
import { HttpGuard } from '../http/guard.ts';
import { Probes } from '../http/probes.ts';
import { HttpProtocol } from '../http/protocol.ts';
import { KafkaProtocol } from '../kafka/protocol.ts';
import { brokerCompressions } from '../platform/compression/reused/codecs.ts';
import { brokerCrc32c, crc32 } from '../platform/crc32.ts';
import { NodeDisk } from '../platform/disk/disk.ts';
import { nodeEnvironment } from '../platform/environment.ts';
import type { ProcessLogger } from '../platform/logger.ts';
import { fitHeapTo } from '../platform/process/heap.ts';
import { openFileLimit } from '../platform/process/limits.ts';
import { loadLevel, openLevelStore } from '../platform/state-store.ts';
import { WorkerCompute } from '../platform/threads/compute.ts';
import { threadedCryptography } from '../platform/threads/password-thread.ts';
import { SchemaThread } from '../platform/threads/schema-thread.ts';
import { openPorts } from '../port/port.ts';
import { CompressionTable } from '../record/compression.ts';
import { brokerDials } from '../rpc/broker-dials.ts';
import { GrpcProtocol } from '../rpc/grpc-server.ts';
import { RpcPeerTransport } from '../rpc/peer-transport.ts';
import { SingleStreamProtocol } from '../rpc/single-stream/protocol.ts';

/**
 * Builds and starts the production broker.
 *
 * `guard` checks the logins and permissions of HTTP requests, and `probes` answers /livez, /readyz, /metrics and /debug. Pass both if the
 * probes already listen, as they do while a production broker starts. `needsWorker` asks `flotilla dev` for a worker.
 */
export async function composeBroker(
  config: BrokerConfig,
  log: ProcessLogger,
  fatal: (error: Error) => void,
  guard = new HttpGuard(config),
  probes = new Probes(config, guard),
  needsWorker?: () => void,
): Promise<Broker> {
  loadLevel();
  const limit = openFileLimit();
  const { file } = config.security.audit;
  const hasTls = [...config.security.listeners.values()].some((listener) => listener.tls !== undefined);
  const tls = hasTls ? await (await import('./broker-tls.ts')).BrokerTls.open(config.security, log) : undefined;
  const exposed = exposedListeners(config);
  // Calls between brokers have a pool of their own, so that clients cannot make them fail.
  const pools = { clients: new BudgetPool(config.requestBudgetBytes), brokers: new BudgetPool(config.requestBudgetBytes) };
  const budgetsOf = (method: DescMethod) => (isBetweenBrokers(method) ? pools.brokers : pools.clients);
  const cryptography = threadedCryptography();
  const broker = await startBroker({
    config,
    log,
    auditOutput: file === undefined ? intoLog(log.unfiltered) : await (await import('../platform/audit-file.ts')).openAuditFile(file, log),
    setLogLevel: (level) => log.setLevel(level),
    replicasAssigned: fitHeapTo,
    fatal,
    environment: nodeEnvironment,
    disk: new NodeDisk(limit),
    openStateStore: openLevelStore,
    remote: await loadRemotePlatform(config),
    ...brokerDials((listener) => tls?.calling(listener), log),
    createTransport: (options) => new RpcPeerTransport({ ...options, budgetScale: config.budgetScale }),
    serve: ({ listeners, service, logins, quotas, operations, askPeers }) => {
      guard.logins = logins;
      let served: ServedOperations | undefined;
      void operations.then((ready) => {
        served = ready;
        guard.authorizer = ready.broker.authorizer;
      });
      return openPorts({
        listeners,
        log,
        openFileLimit: limit,
        // Uses the settings from the configuration file until the broker has the metadata, which may override them.
        settings: () => (served?.broker.config ?? config).connections,
        unlimited: onlyForBrokers(config),
        admit: (host) => quotas.admit(host),
        tls: ({ name }) => tls?.serving(name),
        protocols: ({ name }) => {
          const workerTls = tls?.calling(config.interBrokerListener) ?? tls?.calling(name);
          const site = { guard, served: () => served, listener: name, config, fatal, workerTls, needsWorker };
          const http = new HttpProtocol({ routes: probes.routesOf(name), site, names: namesOf(config), log });
          const grpc = { listener: name, service, log, budgetsOf };
          return [
            new SingleStreamProtocol(grpc),
            new GrpcProtocol({ ...grpc, requests: http.takeStream }),
            new KafkaProtocol({ listener: name, operations, log }),
            http,
          ];
        },
      }).then((ports) => {
        if (exposed.length > 0) log.warn('listener.exposed', { reason: exposureWarning(exposed) });
        return tls?.watchedWhileOpen(ports, config, askPeers) ?? ports;
      });
    },
    exposedListeners: exposed,
    certificates: tls && (() => tls.certificates()),
    listenerCertificates: tls && ((listener) => tls.listenerCertificates(listener)),
    crc32,
    crc32c: brokerCrc32c,
    compression: new CompressionTable(brokerCompressions),
    compute: new WorkerCompute(),
    schemaWorker: new SchemaThread(),
    cryptography,
    openFlows: async (...given) => {
      const [{ openFlows }, { Client }] = await Promise.all([import('../admin/flows/open.ts'), import('../client/index.ts')]);
      return openFlows(Client, ...given);
    },
    openSource: async (...given) => (await import('./links/platform.ts')).nodeSources(config.links, cryptography)(...given),
    openTokenVerifier: async (rules) => new (await import('../platform/tokens/verifier.ts')).JwtVerifier(rules, log),
  });
  probes.watch(broker);
  return broker;
}

async function loadRemotePlatform({ remote, store }: BrokerConfig): Promise<RemotePlatform | undefined> {
  return remote.url === undefined ? undefined : (await import('../platform/object-store/remote-platform.ts')).remotePlatform(store);
}

/**
 * Returns the listeners that only brokers use, which are exempt from the connection limits. Clients must not be able to use up the
 * connections that Raft needs.
 */
function onlyForBrokers(config: BrokerConfig): ReadonlySet<string> {
  const forBrokers = listenersForBrokers(config);
  const hasOthers = config.listeners.some(({ name }) => !forBrokers.has(name));
  return hasOthers ? forBrokers : new Set(config.controllerListeners.filter((name) => name !== config.interBrokerListener));
}

/** Returns the host names that HTTP clients may use for this machine. */
function namesOf({ listeners, advertisedListeners, http }: BrokerConfig): readonly string[] {
  return [hostname(), ...http.allowedHosts, ...[...listeners, ...advertisedListeners].map(({ host }) => host)];
}
