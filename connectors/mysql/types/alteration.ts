/** How codecs report that they could not keep a value as it is. */

/** A way in which Debezium's format changes a value. `cause` completes the sentence "A value of the column …". */
export interface Alteration {
  readonly cause: string;
  readonly remedy: string;
  /** Set if no setting has asked for the change, so that it fails the task by default. It completes "The column … has". */
  readonly refusal?: string;
}

/** Called for each value that loses information when it is converted to Debezium's format. */
export type OnAltered = (alteration: Alteration) => void;
