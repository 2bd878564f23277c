/** What `help` prints. */

export const HELP = `A statement ends with a semicolon, and may have several lines.

  SHOW TOPICS;  SHOW STREAMS;  SHOW TABLES;  SHOW QUERIES;  SHOW FUNCTIONS;
  DESCRIBE orders;                       Shows the columns
  SELECT * FROM orders LIMIT 5;          Reads what is there, and ends
  SELECT * FROM orders EMIT CHANGES;     Reads all records, and new ones until Ctrl-C
  SET 'auto.offset.reset' = 'latest';    Makes EMIT CHANGES read only new ones
  CREATE TABLE spent AS                  Keeps a result up to date
    SELECT customer, SUM(total) AS total FROM orders GROUP BY customer;

Commands need no semicolon.

  output table|json|csv    Chooses how results are printed
  RUN SCRIPT 'file'        Runs the statements of a file
  SPOOL 'file'             Adds statements and results to a file, until SPOOL OFF
  clear                    Clears the screen
  exit, quit, Ctrl-D       Leaves the shell

Tab completes a word. Up and Down recall statements.
Ctrl-C ends the running query, or clears the input.`;
