// The interface between ringbench and a driver: a shared library that wraps one storage engine.
//
// Numbers are doubles, because `node:ffi` passes them about ten times as fast as integers or
// pointers. A double holds any integer below 2^53, and therefore any handle or length. Keys and
// values travel in a buffer that each thread registers once.
//
// Rules:
//  1. A function returns a number of at least 0, or one of the negative results below. With an
//     error it leaves a message at the start of the buffer, in UTF-8 and terminated by NUL.
//  2. A session belongs to one thread, and has one call at a time. The sessions of a thread share
//     their buffer, so its contents last only until the next call.
//  3. Handles of sessions, cursors and snapshots are positive numbers of the driver's choice.
//  4. Keys are ordered by their unsigned bytes, with the shorter one first on a common prefix.
//     Keys and values are within the limits of the description, but the bound of a scan may be one
//     byte longer than a key.
//  5. A write returns once it and all earlier ones would survive `kill -9`. If `sync` is 1, they
//     must also survive a loss of power. Later reads of every session see it. Only
//     RB_OPEN_BUFFERED waives `kill -9`.
//  6. Bad data and failed I/O are errors. A driver does not end the process.

#ifndef RINGBENCH_DRIVER_H
#define RINGBENCH_DRIVER_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#ifdef __cplusplus
extern "C" {
#endif

#define RB_EXPORT __attribute__((visibility("default")))

// Every driver contains its description once, as a JSON object after this prefix, terminated by
// NUL. ringbench finds it in the file, so that it need not run a library to list or check it. The
// number in the prefix is the version of this header.
//
// The fields are `name`, `description` and `version`, the engine's own version; optionally
// `supports` and `settings`, as in an engine module; and optionally `runtime`, the name of a
// runtime of which a process can load only one copy, such as "go". By default, `supports` has all
// durability levels but `memory`, scans that are isolated from later writes, atomic batches, keys
// of 0 to 65,535 bytes and values of up to 16 MiB. Values can have 64 MiB at most.
//
// For `choose --try`, `profiles` may list up to eight objects with `name`, `why`, `settings` and
// optionally `helps` and `source`, as in an engine module. The value of an integer setting may be
// {"cacheFraction": 0.25}, which is that part of `cache_bytes`, up to an optional "max".
// `exportExtension`, such as "go", names the syntax of rb_export.
//
// For `ringbench settings`, `differences` may list what the driver does that the engine's own
// defaults do not, one sentence each.
#define RB_DESCRIPTION_PREFIX "ringbench-driver/1 "
#define RB_DESCRIBE(json)                                                                          \
  RB_EXPORT extern const char rb_description[];                                                    \
  const char rb_description[] = RB_DESCRIPTION_PREFIX json

enum {
  RB_ABSENT = -1,
  RB_ERROR = -2,
  RB_ERROR_CORRUPTION = -3,
  RB_ERROR_NO_SPACE = -4,
  // The value of a setting is invalid.
  RB_ERROR_SETTING = -5,
  // Too many cursors or snapshots are open, or a batch is too large.
  RB_ERROR_LIMIT = -6,
};

// Opens the store in the existing folder `dir`, creates it if the folder is empty, and returns its
// first session. `settings` has a string NAME=VALUE for each declared setting, and then an empty
// one; each is terminated by NUL. Caches and write buffers together should fit in `cache_bytes`.
// The buffer is aligned to 8 bytes, and holds the longest key, value and chunk.
RB_EXPORT double rb_open(const char *dir, const char *settings, double cache_bytes, double flags,
                         uint8_t *buffer, double buffer_bytes);

enum {
  // Damage within a log is RB_ERROR_CORRUPTION, if the engine can distinguish it from a torn end.
  RB_OPEN_STRICT_RECOVERY = 1,
  // Every write will have `sync` 1.
  RB_OPEN_SYNCED = 2,
  // The store can be loaded again. Unless it is RB_OPEN_SYNCED, a loss of power may destroy all of
  // it, even after rb_sync. It must still survive `kill -9`.
  RB_OPEN_SCRATCH = 4,
  // Durability `memory`, if `supports` declares it: a write with `sync` 0 may return while it is
  // still in a buffer of the process. A kill may then lose the last writes, but no earlier ones.
  RB_OPEN_BUFFERED = 8,
};

// Ends a session, whose cursors and snapshots have been released. The first session ends last and
// closes the store, together with whatever the sessions of threads that died have left open.
RB_EXPORT double rb_close(double session);

// Replaces the key in the buffer with its value, and returns the value's length or RB_ABSENT.
// `snapshot` is 0 for the current state.
RB_EXPORT double rb_get(double session, double key_bytes, double snapshot);

// Writes the key in the buffer, with the value that follows it. A `value_bytes` of -1 deletes the
// key, and succeeds if it is absent.
RB_EXPORT double rb_put(double session, double key_bytes, double value_bytes, double sync);

// The offsets of one write in the bytes of a batch. Its key ends where its value starts.
typedef struct {
  uint32_t key_start;
  uint32_t value_start;
  // RB_DELETE for a delete.
  uint32_t value_end;
} rb_write;
#define RB_DELETE UINT32_MAX

// Applies at least one write, in order and atomically. Their offsets ascend.
RB_EXPORT double rb_batch(double session, const uint8_t *bytes, const rb_write *writes,
                          double count, double sync);

// Opens a cursor over the keys from a lower bound, inclusive, to an upper bound, exclusive. The
// buffer has the lower bound, which may be empty, and then the upper one, which is greater.
// `upper_bytes` is -1 if there is none. The cursor sees the state at this call, or the snapshot.
RB_EXPORT double rb_seek(double session, double lower_bytes, double upper_bytes, double flags,
                         double snapshot);

enum {
  RB_SEEK_REVERSE = 1,
  // Values are appended as empty ones. Use the engine's call that reads no values, if it has one.
  RB_SEEK_KEYS_ONLY = 2,
};

// Fills the buffer with a chunk of at most `limit` further records, and returns their number, which
// is 0 only at the end. A chunk is `2 * limit + 1` offsets of 32 bits, and then keys and values in
// turn. Offset 0 is the start of the first key, and each further one the end of a key or value. The
// chunk is full once it has RB_CHUNK_BYTES. The rb_chunk functions below build it.
RB_EXPORT double rb_next(double session, double cursor, double limit);

#define RB_CHUNK_BYTES 65536

// Releases a cursor.
RB_EXPORT double rb_end(double session, double cursor);

// Makes all earlier writes survive a loss of power.
RB_EXPORT double rb_sync(double session);

// The remaining functions are optional.

// Writes a JSON object with fields of `EngineStats` to the buffer, and returns its length. An
// engine with background work must report `compactionDebtBytes`, which is 0 only if no flush or
// compaction is running or due.
RB_EXPORT double rb_stats(double session);

// For `exportExtension`: writes to the buffer how a program that does not use ringbench configures
// a store like this one, as code or as the engine's own file, and returns the length of this text.
RB_EXPORT double rb_export(double session);

// For `supports.snapshot`: takes a snapshot, and releases it. Its cursors may outlive it.
RB_EXPORT double rb_snapshot(double session);
RB_EXPORT double rb_release(double session, double snapshot);

// For an engine with a multi-get of its own: reads at least one key from one state of the store.
// The keys are laid out as the writes of a batch, whose `value_end` means nothing here. They are in
// any order, and may repeat. Fills the buffer with `count` lengths as int32_t, RB_ABSENT for an
// absent key, and then the values without gaps. Returns the size of all this, or RB_ERROR_LIMIT if
// it does not fit. Then, and without this function, ringbench calls rb_get for each key, under one
// snapshot if the driver has snapshots.
RB_EXPORT double rb_get_many(double session, const uint8_t *bytes, const rb_write *keys,
                             double count, double snapshot);

// For `supports.compact`: reclaims all dead space.
RB_EXPORT double rb_compact(double session);

// For `supports.threads`: returns a session for the calling thread on the store of the first
// session, which may be in a call. With "readers", the new session never writes.
RB_EXPORT double rb_attach(double first_session, uint8_t *buffer, double buffer_bytes);

// The native loop, by which ringbench measures the cost of this interface. It makes `count` calls
// of the engine's own API in the way that is fastest, copies each key and value that a read returns
// once, and returns the number of records found or written. Each call has the next key of
// rb_draw_key. A put writes the first RB_LOOP_VALUE_BYTES of the buffer, without a sync.
RB_EXPORT double rb_loop(double session, double operation, double count, double records,
                         double seed);

enum {
  RB_LOOP_GET = 0,
  RB_LOOP_PUT = 1,
  // Reads RB_LOOP_SCAN_RECORDS from the key on.
  RB_LOOP_SCAN = 2,
  // Reads all records, and ignores the key.
  RB_LOOP_FULL_SCAN = 3,
};
#define RB_LOOP_KEY_BYTES 16
#define RB_LOOP_VALUE_BYTES 100
#define RB_LOOP_SCAN_RECORDS 50

// Helpers for drivers in C and C++.

// Advances `state`, which begins as the seed, by Marsaglia's xorshift32. The key is a record's
// number in eight bytes, the most significant first, and then eight times "0".
static inline void rb_draw_key(uint32_t *state, uint32_t records, uint8_t *key) {
  *state ^= *state << 13;
  *state ^= *state >> 17;
  *state ^= *state << 5;
  uint64_t record = (*state >> 2) % records;
  for (int i = 0; i < 8; i++) key[i] = (uint8_t)(record >> (56 - 8 * i));
  memset(key + 8, '0', 8);
}

static inline double rb_to_handle(const void *pointer) { return (double)(intptr_t)pointer; }
static inline void *rb_from_handle(double handle) { return (void *)(intptr_t)handle; }

// Returns the value of a declared setting.
static inline const char *rb_find_setting(const char *settings, const char *name) {
  size_t length = strlen(name);
  for (; *settings != '\0'; settings += strlen(settings) + 1) {
    if (strncmp(settings, name, length) == 0 && settings[length] == '=') {
      return settings + length + 1;
    }
  }
  return "";
}

// Leaves the message in the buffer, and returns the error.
static inline double rb_fail(uint8_t *buffer, int error, const char *message) {
  size_t length = strlen(message);
  if (length >= RB_CHUNK_BYTES) length = RB_CHUNK_BYTES - 1;
  memmove(buffer, message, length);
  buffer[length] = '\0';
  return error;
}

typedef struct {
  uint8_t *buffer;
  size_t buffer_bytes;
  uint32_t *offsets;
  uint32_t limit;
  uint32_t count;
} rb_chunk;

static inline rb_chunk rb_chunk_begin(uint8_t *buffer, size_t buffer_bytes, double limit) {
  rb_chunk chunk = {buffer, buffer_bytes, (uint32_t *)(void *)buffer, (uint32_t)limit, 0};
  chunk.offsets[0] = 4 * (2 * chunk.limit + 1);
  return chunk;
}

static inline int rb_chunk_is_full(const rb_chunk *chunk) {
  return chunk->count == chunk->limit || chunk->offsets[2 * chunk->count] >= RB_CHUNK_BYTES;
}

// Returns 0 if the record does not fit in the buffer, which only a damaged length can cause.
static inline int rb_chunk_append(rb_chunk *chunk, const void *key, size_t key_bytes,
                                  const void *value, size_t value_bytes) {
  uint32_t *offsets = chunk->offsets + 2 * chunk->count;
  size_t free_bytes = chunk->buffer_bytes - offsets[0];
  if (key_bytes > free_bytes || value_bytes > free_bytes - key_bytes) return 0;
  offsets[1] = offsets[0] + (uint32_t)key_bytes;
  offsets[2] = offsets[1] + (uint32_t)value_bytes;
  if (key_bytes > 0) memcpy(chunk->buffer + offsets[0], key, key_bytes);
  if (value_bytes > 0) memcpy(chunk->buffer + offsets[1], value, value_bytes);
  chunk->count++;
  return 1;
}

#ifdef __cplusplus
}
#endif

#endif
