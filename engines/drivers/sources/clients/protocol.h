// The memory that ringbench shares with the native clients of a driver. This folder and
// ../go/clients.go implement the clients, and bench/measure/native/ is the other side.
//
// The load generator appends operations to one queue. A free client takes the first one, calls the
// driver, and appends the result to its own lane, from which the generator reads it.
//
// A position in the queue or in a lane counts bytes modulo 2^32, and is a multiple of 8. A record
// starts at its position modulo the capacity, and never wraps: it extends into spare memory after
// the end. Times are nanoseconds on the clock of the measurement.
//
// A Go driver contains its clients, so this layout is frozen. A change needs new names for the
// exported functions, after which drivers with the old ones run on C threads. An addition needs
// only a higher CLIENTS_REVISION, and drivers with a lower one then run on C threads too.
//
// Invariants:
//  I1. A client copies an operation before it claims it by advancing `head`. So the generator may
//      overwrite everything before `head`, and a stalled client holds up nobody else.
//  I2. A claimed operation is always executed. So the unsent ones are a suffix of the queue, and no
//      call is in flight if the `done_bytes` of all lanes add up to the position of `head`.
//  I3. An operation waits only for earlier ones, which have been claimed.

#ifndef PROTOCOL_H
#define PROTOCOL_H

#include <stddef.h>
#include <stdint.h>

// The result of `rb_clients_revision`. Clients without that function do not know FLAG_EXTENDED.
#define CLIENTS_REVISION 2

// Who calls the driver. A session belongs to one thread, and ringbench's own has the first.
enum {
  // Each client has a thread with its own session.
  MODE_THREADS = 0,
  // Likewise, but these sessions only read. ringbench's thread makes their writes.
  MODE_READERS = 1,
  // ringbench's thread serves all clients in turn.
  MODE_LENT = 2,
};

// The low bits of `head`. No operation can be claimed while the queue is closed. The next two bits
// count how often it was opened, so that a copy from before it was closed cannot be claimed.
#define HEAD_CLOSED 1u
#define HEAD_POSITION (~7u)

#define ORDER_SLOTS 65536
#define MESSAGE_BYTES 1024

typedef struct {
  // These are set before the clients start.
  uint32_t mode, client_count, queue_bytes, lane_bytes;
  // A result has at most so many bytes of a value or a chunk. It is at least MESSAGE_BYTES.
  uint32_t response_bytes;
  // The clients set it to a pipe. They write a byte to it if the generator has work and `is_armed`.
  int32_t bell;
  double queue_offset, lanes_offset, lane_stride, session_buffer_bytes;

  // These change only while no call is in flight.
  // The layout of YCSB's records (workloads/ycsb/record.ts).
  uint32_t field_count, field_bytes, length_bytes;
  // The argument `sync` of writes, and whether clients write one at a time, as they arrive.
  uint32_t is_synced, is_serial;
  _Atomic uint32_t is_open_loop;
  // The native time at which the clock of the measurement was 0.
  _Atomic double origin_ns;
  // The time from which `due_ns` counts.
  _Atomic double start_ns;
  _Atomic double think_ns;
  // A logical clock that orders the sampled calls of all clients of the store.
  _Atomic uint32_t *ticks;
  // The time for which the queue was closed since `start_ns`. If a client gets its first core more
  // than `wake_ns_max` after an opening, it has waited for other clients, which is latency.
  _Atomic double closed_ns, wake_ns_max;

  alignas(128) _Atomic uint32_t head;
  alignas(128) _Atomic uint32_t tail;
  // The client that claims the operation at this position rings the bell.
  _Atomic uint32_t refill_at;
  // Whether the driver supports snapshots. It is set before the clients start.
  uint32_t has_snapshots;

  alignas(128) _Atomic uint32_t is_armed;
  // A client sets one before it sleeps. The generator clears it, and then wakes clients.
  _Atomic uint32_t wants_work, wants_space;
  // Since when the generator has held up the clients, or 0. The generator clears it.
  _Atomic double starved_since_ns;

  // Why the clients could not start.
  alignas(128) char message[MESSAGE_BYTES];
  // The number of completed operations in each slot of keys.
  _Atomic uint32_t completed[ORDER_SLOTS];
} control;

enum {
  ACTION_GET = 0,
  ACTION_PUT = 1,
  ACTION_DELETE = 2,
  // Reads `argument` records from the key on.
  ACTION_SCAN = 3,
  // Gets the key, and then puts the value. Unless `argument` is -1, the value replaces only that
  // field of the record, which must exist.
  ACTION_MERGE = 4,
  // The key is `argument` times `rb_write`, and the value has their bytes. Since revision 2, its
  // details have neither.
  ACTION_BATCH = 5,
  // Fails with RB_ERROR_LIMIT, and the value as its message.
  ACTION_REFUSE = 6,
  // Reads the next `argument` records of one scan over the store. The key is one byte with the
  // flags of `rb_seek`. The response is the scan's first chunk, and later the last key that was
  // read. At the end or after an error, the client closes the queue. A pool serves one such scan.
  ACTION_CONTINUE_SCAN = 7,
  ACTION_MASK = 7,
  // The result includes the key, the value and what was read.
  FLAG_DETAILS = 8,
  // The details include the ticks.
  FLAG_SAMPLED = 16,
  // The operation waits for `ticket`, and counts in `completed`.
  FLAG_ORDERED = 32,
  // The result rings the bell.
  FLAG_URGENT = 64,
  // Changes three of the actions:
  //  - A batch has any number of `key_ticket` after its writes. With FLAG_ORDERED, they replace the
  //    operation's own slot and ticket. No two have the same slot.
  //  - A get has `argument` keys, laid out like such a batch, and `rows` counts those that it finds.
  //    For each key whose `value_end` is KEY_RETURNED, the response has an int32_t with the length
  //    of its value or RB_ABSENT, and then the value. It ends before the first that does not fit.
  //  - A scan's value is its upper bound, and then one byte with the flags of `rb_seek`. Without
  //    that bound the value is only the byte.
  FLAG_EXTENDED = 128,
};

#define KEY_RETURNED 0

typedef struct {
  uint32_t slot, ticket;
} key_ticket;

// The key and the value follow it.
typedef struct {
  uint32_t size;
  // The action and the flags. The higher bits are the generator's.
  uint32_t tag;
  uint32_t key_bytes, value_bytes;
  int32_t argument;
  // The operation begins once `completed[slot]` has reached `ticket`.
  uint32_t slot, ticket;
  // 0, or one more than the index of the only client that may take it.
  uint32_t client;
  double due_ns;
} operation;

// The record of a merge does not have the layout.
#define STATUS_LAYOUT (-100)

typedef struct {
  uint32_t size;
  // 0, RB_ABSENT or an error.
  int32_t status;
  uint32_t tag, rows;
  // The bytes of keys and values; -1 if nothing was found, or no write was begun.
  int32_t read_bytes, written_bytes;
  // `late_ns` is the delay that the operation would have in an open loop even if calls took no time
  // (bench/measure/lateness.ts). `middle_ns` is the end of a merge's get.
  double due_ns, late_ns, sent_ns, middle_ns, done_ns;
} result;

// These follow a result with FLAG_DETAILS or an error. Then come the key and the value, and at the
// next multiple of 8 the response: the value that was read, the first chunk, or the message.
typedef struct {
  // The ticks before the first call, after the get of a merge, and after the last call.
  uint32_t ticks[3];
  uint32_t key_bytes, value_bytes;
  int32_t argument;
  uint32_t response_bytes;
  // The number of records in the first chunk, which may be cut off like a value.
  uint32_t chunk_rows;
} details;

// The results follow it.
typedef struct {
  // The low half is the position after the last result. The high half, `done_bytes`, is the sum of
  // the sizes of their operations. They change together, so a client is idle once its result shows.
  _Atomic uint64_t progress;
  // The time that the client has waited for other operations, and spun until one was due.
  _Atomic double ordered_ns, spun_ns;
  alignas(128) _Atomic uint32_t read;
} lane;

static_assert(offsetof(control, ticks) == 104 && offsetof(control, message) == 512, "layout");
static_assert(sizeof(operation) == 40 && sizeof(result) == 64 && sizeof(details) == 32, "layout");
static_assert(sizeof(lane) == 256, "layout");

#endif
