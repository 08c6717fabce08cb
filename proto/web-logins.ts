/** Special values of a packet's hash fields (flow-batch.ts) that describe HTTP logins. */

/** This bit of a request's clientHash is set if the credentials are in a header instead of a form. */
export const LOGIN_IN_HEADER = 0x01;

/** The clientHash of a request whose headers may hold credentials that cannot be compared with earlier ones. */
export const UNKNOWN_LOGIN = LOGIN_IN_HEADER;

/** The nameHash of an HTTP response that redirects to a login page. */
export const SENT_TO_LOGIN = 1;
