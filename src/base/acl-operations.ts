/** The operations that a broker checks for each type of resource, apart from `all`. The console offers the first one by default. */
export const operationsOfType = {
  topic: ['read', 'write', 'create', 'delete', 'alter', 'describe', 'describe-configs', 'alter-configs'],
  group: ['read', 'delete', 'describe', 'describe-configs', 'alter-configs'],
  cluster: ['describe', 'alter', 'create', 'delete', 'cluster-action', 'describe-configs', 'alter-configs', 'idempotent-write'],
  'transactional-id': ['write', 'describe'],
  'delegation-token': ['describe'],
  user: ['create-tokens', 'describe-tokens'],
  connector: ['describe', 'create', 'alter', 'delete'],
  secret: ['read'],
  path: ['read', 'write'],
  'cloud-identity': ['read'],
} as const;

export function hasOperation(resourceType: keyof typeof operationsOfType, operation: string): boolean {
  return operation === 'all' || operationsOfType[resourceType].some((each) => each === operation);
}
