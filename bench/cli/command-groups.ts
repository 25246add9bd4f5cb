/** The headings of `--help --all`, in their order: the jobs that users come with. */
export const COMMAND_GROUPS = {
  compare: "Compare engines and databases",
  consistency: "Tune quorums and check consistency",
  share: "Share results",
  develop: "Test your own engine, and gate CI",
  cluster: "Run a cluster",
  inspect: "Inspect data",
} as const;
