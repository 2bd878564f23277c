/** Reads the balancer's status for tasks that can also work without it. */
import { FlotillaError } from '../base/errors.ts';
import type { Admin, BalancerStatus, CallOptions } from '../client/index.ts';

/** The errors that mean "no status now": a controller election, or a user without the right to see it. */
const UNAVAILABLE_CODES = ['NOT_CONTROLLER', 'CLUSTER_AUTHORIZATION_FAILED'];

/** Fetches the balancer's status. Returns undefined if it cannot be read at present, or not by this user. */
export async function readBalancerStatus(admin: Admin, call: CallOptions): Promise<BalancerStatus | undefined> {
  try {
    return await admin.balancerStatus(call);
  } catch (error) {
    if (error instanceof FlotillaError && (error.retriable || UNAVAILABLE_CODES.includes(error.code))) return undefined;
    throw error;
  }
}
