// The file of an environment with MDB_WRITEMAP. write_map.c describes the method.

#ifndef WRITE_MAP_H
#define WRITE_MAP_H

#include <lmdb.h>

typedef struct {
  MDB_env *env;
  MDB_dbi dbi;
  int fd, null_fd;
  size_t page_bytes, uncounted_bytes;
  // Statistics read it without the write transaction.
  _Atomic size_t reserved_pages;
  // The pages of the file and of the tree when the transaction began.
  size_t used_pages, first_tree_pages;
  // The pages of the tree before its last write, and what its writes have added up to.
  size_t tree_pages, path_pages, added_pages;
} write_map;

// Whether the folder is on a file system on which reserved space stays reserved.
int can_map_writes(const char *dir);

// The functions that return an int return 0, or an error of LMDB or the system.

// Replaces mdb_env_open. `env` must be set.
int open_write_map(write_map *map, const char *dir, unsigned env_flags);
// Call it right before mdb_env_close.
void close_write_map(write_map *map);

// Call these at the start of a write transaction, before each put or delete, and before the commit.
// The transaction is the lock of the map.
void begin_mapped_writes(write_map *map);
int reserve_mapped_write(write_map *map, MDB_txn *txn, size_t record_bytes);
void end_mapped_writes(write_map *map);

// The length of the file without the reserve, which is its length once it is closed.
size_t measure_used_bytes(const write_map *map);

#endif
