/** The transforms and predicates that every worker has. */
import type { PredicateDefinition, TransformDefinition } from '../api/plugin.ts';

export const transforms: readonly (TransformDefinition | PredicateDefinition)[] = [];
