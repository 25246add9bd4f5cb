/** Matches a node address: `HOST:PORT` or `CLUSTER@HOST:PORT`. */
export const NODE_ADDRESS = /^([\w.-]+@)?[^\s/@]+:\d+$/;
