// The maps, and their limits for each Pod.
#pragma once

#include <linux/bpf.h>
#include <stdbool.h>

#include <bpf/bpf_endian.h>
#include <bpf/bpf_helpers.h>

#include "agents/kubelet/calls/tap/bpf/shared.h"

// Times are microseconds in 32 bits. Their differences are valid for 35 minutes.
enum { MS = 1000, SECOND = 1000 * MS };
enum { MAX_FLOWS = 16384, MAX_POD_FLOWS = 1024, MAX_POD_FLOWS_IF_CROWDED = 64, MAX_POD_ROWS = 32 };
enum { MAX_STREAMS = 8 };

struct flow_key {
  __u32 veth;
  __be32 address[4];     // for look-ups, a hash of the name's first label
  __u16 port, own_port;  // both 0 for look-ups
};

// A TENTATIVE message may need no answer. An answer to it counts, but a missing one doesn't.
enum request_state { NO_REQUEST, TENTATIVE, WAITING, OVERDUE };
struct request {
  __u32 sent_at;
  __u16 stream;
  __u8 state;
};

enum phase { CONNECTING, CONNECT_FAILED, HANDSHAKE, OPEN };
// A request that only prepares a call, such as a login or BEGIN, counts only if it fails. Otherwise
// its success would hide that all calls fail. A PROBE asks Redis about itself, and may be refused.
enum purpose { CALL, PREPARATION, PROBE };
enum tls_content { CONTENT_UNSEEN, CONTENT_HTTP, CONTENT_OTHER };

// What one end of a connection has sent.
struct sender {
  __u32 next_byte, next_frame;  // sequence numbers; a frame is one of HTTP/2, or a TLS record
  __u16 last_record_size;
  __u8 packets;  // with data, up to 255
  bool closed;
};

struct connection {
  __u32 began_at, seen_at;
  struct sender pod, peer;
  struct request requests[MAX_STREAMS];  // only plain HTTP/2 uses more than the first
  __u32 possible_latency;                // of a TLS record that may have been the answer, or 0
  __u32 silent_since;                    // the first TLS request since the last answer, or 0
  __u32 large_record_at;                 // the peer's last one, or 0
  __u8 phase, protocol;
  __u8 trust;  // how many messages in a row got an answer
  __u8 tls_content, tls_overhead, possible_tickets;
  __u8 purpose;      // of the open request
  bool was_reset;    // the next TLS record may belong to the abandoned request
  bool lacks_login;  // Redis has refused a PROBE for that, and the client hasn't logged in since
};

// The look-ups of all names with the same first label.
struct lookups {
  __u32 began_at, seen_at, asked_at, resolved_at, latency;
  __u32 first_question, first_id;  // each look-up of a name begins with the same question
  __s32 open, pending_queries;
  __u8 outcome;  // the counter for the last reply
};

union flow {
  struct connection connection;
  struct lookups lookups;
};

// The current packet. On the stack, the verifier would follow every combination of its values.
struct packet {
  struct flow_key key;
  __be32 own_address[4];
  __u32 now, seq, offset, size;  // the last three describe the payload
  __u32 cursor, question;
  __u8 transport, flags;
  bool from_pod, ipv6, unreachable, ends_handshake, has_result;
  __u8 bytes[160] __attribute__((aligned(8)));  // the result of the last peek()
};

#define MAP(name, kind, flags, key_type, value_type, size) \
  struct {                                                 \
    __uint(type, kind);                                    \
    __uint(map_flags, flags);                              \
    __uint(max_entries, size);                             \
    __uint(key_size, sizeof(key_type));                    \
    __uint(value_size, sizeof(value_type));                \
  } name SEC(".maps")
MAP(kubus_pods, BPF_MAP_TYPE_HASH, BPF_F_NO_PREALLOC, __u32, struct tap_pod, 1024);
MAP(kubus_flows, BPF_MAP_TYPE_HASH, BPF_F_NO_PREALLOC, struct flow_key, union flow, MAX_FLOWS);
MAP(kubus_rows, BPF_MAP_TYPE_HASH, BPF_F_NO_PREALLOC, struct tap_row_key, struct tap_row, 16384);
MAP(kubus_packet, BPF_MAP_TYPE_PERCPU_ARRAY, 0, __u32, struct packet, 2);

static __u8 interval;
static bool crowded;  // the rest of kubus_flows is reserved for Pods with few flows

static __s32 since(const struct packet* p, __u32 time) {
  return p->now - time;
}

static __noinline union flow* add_flow(struct packet* p) {
  struct tap_pod* pod = bpf_map_lookup_elem(&kubus_pods, &p->key.veth);
  if (!pod || pod->flows >= (crowded ? MAX_POD_FLOWS_IF_CROWDED : MAX_POD_FLOWS)) return NULL;
  // Both kinds of flow begin with these times. A concurrent sweep must not see them unset.
  union flow flow;
  __builtin_memset(&flow, 0, sizeof flow);
  flow.connection.began_at = flow.connection.seen_at = p->now;
  if (!bpf_map_update_elem(&kubus_flows, &p->key, &flow, BPF_NOEXIST))
    __sync_fetch_and_add(&pod->flows, 1);
  return bpf_map_lookup_elem(&kubus_flows, &p->key);
}

static __noinline void remove_flow(struct packet* p) {
  struct tap_pod* pod = bpf_map_lookup_elem(&kubus_pods, &p->key.veth);
  if (!bpf_map_delete_elem(&kubus_flows, &p->key) && pod) __sync_fetch_and_add(&pod->flows, -1);
}

static __noinline struct tap_row* row_of(struct packet* p) {
  static const struct tap_row empty;
  struct tap_row_key key = {.veth = p->key.veth, .type = TAP_DNS, .interval = interval};
  if (p->key.port) {
    key.type = TAP_ADDRESS;
    key.port = p->key.port;
    __builtin_memcpy(key.address, p->key.address, sizeof key.address);
  }
  struct tap_row* row = bpf_map_lookup_elem(&kubus_rows, &key);
  if (row) return row;
  struct tap_pod* pod = bpf_map_lookup_elem(&kubus_pods, &key.veth);
  if (!pod) return NULL;
  if (key.port && pod->rows >= MAX_POD_ROWS)
    key = (struct tap_row_key){.veth = key.veth, .type = TAP_OTHERS, .interval = interval};
  if (!bpf_map_update_elem(&kubus_rows, &key, &empty, BPF_NOEXIST) && key.port)
    __sync_fetch_and_add(&pod->rows, 1);
  return bpf_map_lookup_elem(&kubus_rows, &key);
}

// Adds `n` to a counter. The three kinds of error reply are answers too.
static __noinline void add(struct packet* p, __u64 counter, __u32 n, __u8 protocol, __u32 latency) {
  static const __u32 bounds_ms[] = {TAP_BOUNDS_MS};
  struct tap_row* row = row_of(p);
  if (!row || counter >= TAP_COUNTERS) return;
  if (protocol) row->protocol = protocol;
  __sync_fetch_and_add(&row->counters[counter], n);
  if (counter < TAP_ANSWERS || counter > TAP_REJECTED) return;
  if (counter != TAP_ANSWERS) __sync_fetch_and_add(&row->counters[TAP_ANSWERS], n);
  if ((__s32)latency < 0) latency = 0;  // another processor has seen a later request
  __sync_fetch_and_add(&row->latency_sum_us, (__u64)latency * n);
  __u64 bucket = 0;
  while (bucket < TAP_BUCKETS - 1 && latency > bounds_ms[bucket] * MS) ++bucket;
  __sync_fetch_and_add(&row->latencies[bucket], n);
}

static void count(struct packet* p, struct connection* c, enum tap_counter counter) {
  add(p, counter, 1, c->protocol, 0);
}
